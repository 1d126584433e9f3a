// Package required lets a constructor reject a missing dependency, which would otherwise show only when it is first used.
package required

import (
	"fmt"
	"reflect"
	"strings"
)

// Fields returns an error that names the nil fields of deps, a struct, and of the structs in it.
// An interface that holds a nil pointer counts as nil.
func Fields(deps any) error {
	v := reflect.ValueOf(deps)
	if missing := nilFields(v, ""); len(missing) > 0 {
		return fmt.Errorf("%s lacks %s", v.Type(), strings.Join(missing, ", "))
	}
	return nil
}

func nilFields(v reflect.Value, prefix string) (names []string) {
	for i := range v.NumField() {
		switch field, name := v.Field(i), prefix+v.Type().Field(i).Name; {
		case field.Kind() == reflect.Struct:
			names = append(names, nilFields(field, name+".")...)
		case isNil(field):
			names = append(names, name)
		}
	}
	return names
}

func isNil(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Interface:
		return v.IsNil() || isNil(v.Elem())
	case reflect.Pointer, reflect.Func:
		return v.IsNil()
	default:
		return false
	}
}
