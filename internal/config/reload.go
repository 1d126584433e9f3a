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
		case f.reload:
			to.FieldByIndex(f.index).Set(value)
			taken = append(taken, f.path)
		default:
			restart = append(restart, f.path)
		}
	}
	return merged, taken, restart
}
