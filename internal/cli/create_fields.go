package cli

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/cli/command"
)

// addFields adds a flag for each configuration field that has a "flag" struct tag. The tag holds
// the usage text, and the flag is named after the field.
func addFields(cmd *cobra.Command, to *v1alpha1.Cluster) {
	addFieldsOf(cmd, reflect.ValueOf(to).Elem())
}

// addFieldsOf adds the flags of one struct and its nested structs.
func addFieldsOf(cmd *cobra.Command, value reflect.Value) {
	for i := range value.NumField() {
		field := value.Type().Field(i)
		usage, ok := field.Tag.Lookup("flag")
		if !ok {
			if field.Type.Kind() == reflect.Struct {
				addFieldsOf(cmd, value.Field(i))
			}
			continue
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		name = flagName(name)
		switch at := value.Field(i).Addr().Interface().(type) {
		case *string:
			cmd.Flags().StringVar(at, name, "", usage)
			command.Complete(cmd, name, cobra.FixedCompletions(enumOf(field), cobra.ShellCompDirectiveNoFileComp))
		case **bool:
			cmd.Flags().BoolFunc(name, usage, func(text string) error {
				set, err := strconv.ParseBool(text)
				*at = &set
				return err
			})
		case **int:
			// pflag uses the backquoted word as the value's placeholder.
			cmd.Flags().Func(name, strings.Replace(usage, "number", "`number`", 1), func(text string) error {
				set, err := strconv.Atoi(text)
				*at = &set
				return errors.Unwrap(err) // drop the "strconv.Atoi" prefix
			})
		default:
			panic(fmt.Sprintf("field %s has an unsupported flag type", field.Name)) // any test of create catches this
		}
	}
}

// flagName converts a field name to a flag name: "imageFrom" becomes "image-from".
func flagName(field string) string {
	var b strings.Builder
	for _, r := range field {
		if unicode.IsUpper(r) {
			b.WriteByte('-')
		}
		b.WriteRune(unicode.ToLower(r))
	}
	return b.String()
}

// enumOf returns the enum values in a field's jsonschema tag.
func enumOf(field reflect.StructField) []string {
	var values []string
	for _, rule := range strings.Split(field.Tag.Get("jsonschema"), ",") {
		if value, ok := strings.CutPrefix(rule, "enum="); ok {
			values = append(values, value)
		}
	}
	return values
}
