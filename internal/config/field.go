package config

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"go.yaml.in/yaml/v3"
)

// envPrefix begins the name of every environment variable that is a setting.
const envPrefix = "RECONCILER_"

// fileSuffix turns the path of a secret into that of a file that holds it.
const fileSuffix = "_file"

// field is one setting: a leaf of [Config].
type field struct {
	path   string
	index  []int // for reflect.Value.FieldByIndex on a Config
	typ    reflect.Type
	oneOf  []string
	secret secrecy
	reload bool  // a running daemon can take it over
	file   []int // the index of its [SecretFile]; nil without one
}

// secrecy says what of a setting is secret.
type secrecy string

const (
	public           secrecy = ""
	secretText       secrecy = "text"       // all of it
	secretConnection secrecy = "connection" // the passwords in a connection string
	secretAddress    secrecy = "address"    // the login and the query of a URL
)

func (f field) env() string { return envName(f.path) }

// service is the setting's section if only the gateway service or the consumer reads it, and otherwise "".
func (f field) service() string {
	section, _, _ := strings.Cut(f.path, ".")
	if section != "gateway" && section != "consumer" {
		return ""
	}

	return section
}

// envName is the environment variable of a path.
func envName(path string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(path, ".", "_"))
}

// fields lists every setting in the order of the struct, which is the order of
// docs/reference/settings.md.
var fields = walk(reflect.TypeFor[Config](), "", nil)

func walk(t reflect.Type, prefix string, index []int) []field {
	var out []field
	for i := range t.NumField() {
		sf := t.Field(i)
		at := append(slices.Clone(index), i)
		name, inline := strings.CutSuffix(sf.Tag.Get("yaml"), ",inline")
		switch {
		case name == "-":
		case inline:
			out = append(out, walk(sf.Type, prefix, at)...)
		case sf.Type.Kind() == reflect.Struct:
			out = append(out, walk(sf.Type, prefix+name+".", at)...)
		default:
			out = append(out, field{
				path:   prefix + name,
				index:  at,
				typ:    sf.Type,
				oneOf:  strings.Fields(sf.Tag.Get("oneof")),
				secret: secrecy(sf.Tag.Get("secret")),
				reload: sf.Tag.Get("reload") != "",
				file:   fileIndex(t, sf.Name, index),
			})
		}
	}
	return out
}

func fileIndex(section reflect.Type, secret string, index []int) []int {
	if sf, ok := section.FieldByName(secret + "File"); ok && sf.Type == reflect.TypeFor[SecretFile]() {
		return slices.Concat(index, sf.Index)
	}
	return nil
}

// names maps every path and every environment variable that a setting may be
// given by, the *_file forms of secrets included, to the setting's path.
func names() map[string]string {
	m := make(map[string]string, 4*len(fields))
	for _, f := range fields {
		m[f.path], m[f.env()] = f.path, f.path
		if f.secret != public {
			m[f.path+fileSuffix], m[f.env()+strings.ToUpper(fileSuffix)] = f.path+fileSuffix, f.path+fileSuffix
		}
	}
	return m
}

// sections lists the paths that have settings below them.
var sections = sync.OnceValue(func() []string {
	var paths []string
	for _, f := range fields {
		for i, c := range f.path {
			if c == '.' && !slices.Contains(paths, f.path[:i]) {
				paths = append(paths, f.path[:i])
			}
		}
	}
	return paths
})

// parse reads a value of the setting's type.
func (f field) parse(node *yaml.Node) (any, error) {
	if f.typ == reflect.TypeFor[[]Route]() {
		return parseRoutes(node)
	}
	if f.typ == reflect.TypeFor[Properties]() {
		return parseProperties(node)
	}
	if f.typ.Kind() == reflect.Slice {
		return parseList(node)
	}
	text, err := Scalar(node)
	if err != nil {
		return nil, err
	}
	switch reflect.Zero(f.typ).Interface().(type) {
	case time.Duration:
		return Duration(text)
	case bool:
		return Bool(text)
	case int, int64:
		return Int(text)
	case float64:
		return Float(text)
	default:
		return text, nil
	}
}

func parseList(node *yaml.Node) ([]string, error) {
	items := []*yaml.Node{node}
	if node.Kind == yaml.SequenceNode {
		items = node.Content
	}
	var list []string
	for _, item := range items {
		text, err := Scalar(item)
		if err != nil {
			return nil, errors.New("want a list such as [a:1, b:2], with no space after a colon")
		}
		list = append(list, List(text)...)
	}
	return list, nil
}

// FormatDuration writes a duration as config.yaml does, 24h rather than 24h0m0s.
func FormatDuration(d time.Duration) string {
	s := d.String()
	if rest, ok := strings.CutSuffix(s, "m0s"); ok {
		s = rest + "m"
	}
	if rest, ok := strings.CutSuffix(s, "h0m"); ok {
		s = rest + "h"
	}
	return s
}
