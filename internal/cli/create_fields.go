package cli

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
)

// addFields adds a flag for each struct field that has a "flag" tag, including the fields of nested
// structs. The flag is named after the field, and the tag holds its usage text.
func addFields(cmd *cobra.Command, value reflect.Value) {
	for i := range value.NumField() {
		field := value.Type().Field(i)
		usage, ok := field.Tag.Lookup("flag")
		if !ok {
			if field.Type.Kind() == reflect.Struct {
				addFields(cmd, value.Field(i))
			}
			continue
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		name = strings.ToLower(upperCase.ReplaceAllString(name, "-$0")) // imageFrom becomes image-from
		switch target := value.Field(i).Addr().Interface().(type) {
		case *string:
			cmd.Flags().StringVar(target, name, "", usage)
			command.Complete(cmd, name, cobra.FixedCompletions(enumOf(field), cobra.ShellCompDirectiveNoFileComp))
		case **bool:
			cmd.Flags().BoolFunc(name, usage, func(text string) error {
				set, err := strconv.ParseBool(text)
				*target = &set
				return err
			})
		case **int:
			// pflag uses the backquoted word as the value's placeholder.
			cmd.Flags().Func(name, strings.Replace(usage, "number", "`number`", 1), func(text string) error {
				set, err := strconv.Atoi(text)
				*target = &set
				return errors.Unwrap(err) // drop the "strconv.Atoi" prefix
			})
		default:
			panic(fmt.Sprintf("field %s has an unsupported flag type", field.Name)) // caught by any test of "kluster create"
		}
	}
}

var upperCase = regexp.MustCompile(`[A-Z]`)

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
