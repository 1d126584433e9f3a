package config

import (
	"maps"
	"slices"
	"strings"
)

const listsAll = "`reconciler config show` lists all settings"

// suggestPath says what an unknown key of the file may have meant.
func suggestPath(unknown string) string {
	paths := slices.Concat(slices.Compact(slices.Sorted(maps.Values(names()))), sections())
	key := "." + unknown[strings.LastIndex(unknown, ".")+1:]
	sameKey := slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !strings.HasSuffix("."+path, key) })
	if len(sameKey) > 0 {
		return "check the indentation: did you mean " + strings.Join(sameKey, " or ") + "?"
	}
	if near := Nearest(unknown, paths); near != "" {
		return "did you mean " + near + "?"
	}
	return listsAll
}

// suggestVariable says what an unknown environment variable may have meant.
func suggestVariable(unknown string) string {
	known := names()
	maps.DeleteFunc(known, func(name, path string) bool { return name == path })
	if near := Nearest(unknown, slices.Sorted(maps.Keys(known))); near != "" {
		return "did you mean " + near + " (" + known[near] + ")?"
	}
	return listsAll
}
