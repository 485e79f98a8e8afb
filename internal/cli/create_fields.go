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

// addFields adds a flag for each field of the configuration that has a tag "flag", which
// says what the flag does. The flag has the field's name, and sets it as it is.
func addFields(cmd *cobra.Command, to *v1alpha1.Cluster) {
	addFieldsOf(cmd, reflect.ValueOf(to).Elem())
}

// addFieldsOf does so for a part of the configuration, with the parts in it.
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
			// pflag calls the value by the word in back quotes.
			cmd.Flags().Func(name, strings.Replace(usage, "number", "`number`", 1), func(text string) error {
				set, err := strconv.Atoi(text)
				*at = &set
				return errors.Unwrap(err) // without the name of Go's function
			})
		default:
			panic(fmt.Sprintf("no flag can set %s", field.Name)) // which every test of create would meet
		}
	}
}

// flagName is a field's name as flags are written: "imageFrom" is --image-from.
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

// enumOf are the values that the schema allows a field to have.
func enumOf(field reflect.StructField) []string {
	var values []string
	for _, rule := range strings.Split(field.Tag.Get("jsonschema"), ",") {
		if value, ok := strings.CutPrefix(rule, "enum="); ok {
			values = append(values, value)
		}
	}
	return values
}
