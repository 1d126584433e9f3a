package config

import "reflect"

// Reload returns c with the reloadable settings of next. It lists the paths that it took
// over, and those that differ but need a restart.
func (c Config) Reload(next Config) (merged Config, taken, restart []string) {
	merged = c
	to, from := reflect.ValueOf(&merged).Elem(), reflect.ValueOf(next)
	for _, f := range fields {
		value := from.FieldByIndex(f.index)
		switch {
		case reflect.DeepEqual(to.FieldByIndex(f.index).Interface(), value.Interface()):
		case f.reload || f.rotated(to, from):
			to.FieldByIndex(f.index).Set(value)
			taken = append(taken, f.path)
		default:
			restart = append(restart, f.path)
		}
	}
	return merged, taken, restart
}

// rotated reports whether a changed secret is in force already, because it comes from the same file as before.
func (f field) rotated(now, next reflect.Value) bool {
	if f.file == nil {
		return false
	}
	if file := now.FieldByIndex(f.file).String(); file == "" || file != next.FieldByIndex(f.file).String() {
		return false
	}
	return f.secret != secretConnection || sameDatabase(now.FieldByIndex(f.index).String(), next.FieldByIndex(f.index).String())
}
