package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// DefaultFiles are the files that are looked for, in this order, when none is
// named.
var DefaultFiles = []string{"config.yaml", "/etc/reconciler/config.yaml"}

// Options says where settings come from.
type Options struct {
	// File is the file to read. It must exist. "" reads the first of Search
	// that exists, or none.
	File string
	// Search is where a file is looked for; nil means [DefaultFiles].
	Search []string
	// Environ is the environment as name=value; nil means the process's own.
	Environ []string
	Flags   []Flag
}

// Flag is a setting given on the command line.
type Flag struct{ Name, Path, Value string }

// Loaded is the settings in force and where each came from.
type Loaded struct {
	Config Config
	// File is the file that was read, "" if there is none.
	File    string
	origins map[string]string // path → file, variable or flag; absent: the default
}

// Load reads and validates the settings. Its error joins everything that is
// wrong, one line each.
func Load(opts Options) (Loaded, error) {
	l := loader{known: names(), values: layer{}, origins: map[string]string{}}
	name, err := findFile(opts)
	if err != nil {
		return Loaded{}, err
	}
	if name != "" {
		if err := l.addFile(name); err != nil {
			return Loaded{}, fmt.Errorf("configuration file %s: %w", name, pathCause(err))
		}
	}
	l.addEnvironment(opts.Environ)
	for _, flag := range opts.Flags {
		l.values[flag.Path] = givenText(flag.Value, "--"+flag.Name)
	}
	cfg := l.decode()
	if err := errors.Join(l.errs...); err != nil {
		return Loaded{}, err
	}
	if err := cfg.Validate(); err != nil {
		return Loaded{}, err
	}
	return Loaded{Config: cfg, File: name, origins: l.origins}, nil
}

// findFile returns the file to read, "" if none was named and none is found.
func findFile(opts Options) (string, error) {
	if opts.File != "" {
		return opts.File, nil
	}
	search := opts.Search
	if search == nil {
		search = DefaultFiles
	}
	for _, name := range search {
		_, err := os.Stat(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return "", fmt.Errorf("configuration file %s: %w", name, pathCause(err))
		}
		return name, nil
	}
	return "", nil
}

// pathCause drops the operation and path that the caller's message has already.
func pathCause(err error) error {
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		return pe.Err
	}
	return err
}

// given is a value as it was written, and the file, variable or flag that it comes from.
type given struct {
	node   *yaml.Node
	origin string
	file   SecretFile // that a secret was read from
}

func givenText(text, origin string) given {
	return given{node: &yaml.Node{Kind: yaml.ScalarNode, Value: text}, origin: origin}
}

// layer holds values by their paths.
type layer map[string]given

type loader struct {
	known   map[string]string // path or variable → path
	values  layer
	origins map[string]string
	errs    []error
}

func (l *loader) failf(format string, args ...any) {
	l.errs = append(l.errs, fmt.Errorf(format, args...))
}

func (l *loader) addFile(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	top, err := YAML(file)
	if err != nil {
		return err
	}
	values := layer{}
	l.readSection(values, name, "", top)
	l.add(values)
	return nil
}

// readSection gathers the values below prefix. A key without a value leaves the default.
func (l *loader) readSection(into layer, file, prefix string, section map[string]*yaml.Node) {
	for _, key := range slices.Sorted(maps.Keys(section)) {
		path, node := prefix+key, section[key]
		switch {
		case slices.Contains(sections(), path):
			inner, err := Mapping(node)
			if err != nil {
				l.failf("%s: section %s: %w", file, path, err)
			}
			l.readSection(into, file, path+".", inner)
		case path == "" || l.known[path] != path:
			l.failf("%s: %s: unknown setting; %s", file, path, suggestPath(path))
		case IsEmpty(node):
		case into[path].node != nil:
			l.failf("%s: %s: is given in lines %d and %d: remove one", file, path, into[path].node.Line, node.Line)
		default:
			into[path] = given{node: node, origin: file}
		}
	}
}

// addEnvironment reads RECONCILER_*. An empty variable empties a text, and leaves other settings alone.
func (l *loader) addEnvironment(environ []string) {
	if environ == nil {
		environ = os.Environ()
	}
	values := layer{}
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		switch path, known := l.known[name]; {
		case !strings.HasPrefix(name, envPrefix):
		case !known && !setByKubernetes(name, value):
			l.failf("%s: unknown setting; %s", name, suggestVariable(name))
		case known && (value != "" || isText(path)):
			values[path] = givenText(value, name)
		}
	}
	l.add(values)
}

func isText(path string) bool {
	return slices.ContainsFunc(fields, func(f field) bool { return f.path == path && f.typ.Kind() == reflect.String })
}

// add overrides earlier values, and replaces each <secret>_file by the file's content.
func (l *loader) add(values layer) {
	for _, f := range fields {
		at := f.path + fileSuffix
		file, named := values[at]
		if !named {
			continue
		}
		name, err := Scalar(file.node)
		switch direct := values[f.path].node; {
		case err != nil:
			l.failf("%s: %s: want the name of a file", file.origin, at)
		case name == "":
		case direct != nil && direct.Value != "":
			l.failf("%s: %s and %s are both given: give one", file.origin, f.path, at)
		default:
			secret, err := readSecret(name)
			if err != nil {
				l.failf("%s: %s: read %s: %w", file.origin, at, name, pathCause(err))
			}
			value := givenText(secret, file.origin)
			value.file = SecretFile(name)
			values[f.path] = value
		}
	}
	maps.Copy(l.values, values)
}

// decode lays the values over the defaults.
func (l *loader) decode() Config {
	cfg := Default()
	for _, f := range fields {
		value, ok := l.values[f.path]
		if !ok {
			continue
		}
		l.origins[f.path] = value.origin
		parsed, err := f.parse(value.node)
		if err != nil {
			l.failf("%s: %s: %w", value.origin, f.path, err)
			continue
		}
		reflect.ValueOf(&cfg).Elem().FieldByIndex(f.index).Set(reflect.ValueOf(parsed).Convert(f.typ))
		if f.file != nil {
			reflect.ValueOf(&cfg).Elem().FieldByIndex(f.file).Set(reflect.ValueOf(value.file))
		}
	}
	return cfg
}
