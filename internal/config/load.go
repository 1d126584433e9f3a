package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/seckill/reconciler/internal/pg/connstring"
)

// DefaultFiles are the files that are looked for, in this order, when none is
// named. The second is where the Helm chart mounts the settings: the image has an example in the third.
var DefaultFiles = []string{"config.yaml", "/run/reconciler/settings/config.yaml", "/etc/reconciler/config.yaml"}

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
	if opts.Environ == nil {
		opts.Environ = os.Environ()
	}
	name, err := findFile(opts)
	if err != nil {
		return Loaded{}, err
	}
	if name != "" {
		if err := l.addFile(name); err != nil {
			return Loaded{}, fmt.Errorf("configuration file %s: %w", name, pathCause(err))
		}
		l.addCredentials(filepath.Join(filepath.Dir(name), "credentials"), opts.Environ)
	}
	l.addEnvironment(opts.Environ)
	for _, flag := range opts.Flags {
		l.values[flag.Path] = givenText(flag.Value, "--"+flag.Name)
	}
	cfg := l.decode()
	if err := errors.Join(l.errs...); err != nil {
		return Loaded{}, err
	}
	cfg.Language = usualLanguageTag(cfg.Language)
	if err := cfg.Validate(); err != nil {
		return Loaded{}, err
	}
	return Loaded{Config: cfg, File: name, origins: l.origins}, nil
}

// usualLanguageTag reads the other common ways to write our two languages.
func usualLanguageTag(tag string) string {
	switch strings.ToLower(strings.ReplaceAll(tag, "_", "-")) {
	case "zh", "zh-cn", "zh-hans", "zh-hans-cn":
		return "zh-Hans"
	case "en", "en-us", "en-gb":
		return "en"
	default:
		return tag
	}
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
		return explainRepeatedSection(err)
	}
	values := layer{}
	l.readSection(values, name, "", top)
	l.add(values)
	return nil
}

// plannedSections are those that `adopt plan` writes for a new shop, with what to do if the shop has added one again.
var plannedSections = map[string]string{
	"returns": "If `adopt plan` wrote the first `returns:`, reselling is on already. Move any other setting into that section, and delete the second one",
	"admin": "If `adopt plan` wrote the first `admin:`, console.token signs you in already. Move your settings into that section, and delete the second one. " +
		"Keep one change_token_sha256, or none if you want only single sign-on",
}

func explainRepeatedSection(err error) error {
	for section, advice := range plannedSections {
		if strings.Contains(err.Error(), fmt.Sprintf("mapping key %q already defined", section)) {
			return fmt.Errorf("%w. %s", err, advice)
		}
	}

	return err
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

// Kubernetes gives every pod variables for each Service of its namespace. Those
// of a Service named reconciler, or reconciler-metrics, look like our settings.
var (
	serviceField = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT_\d+_(TCP|UDP|SCTP)_(PROTO|PORT|ADDR))$`)
	serviceLink  = regexp.MustCompile(`_PORT(_\d+_(TCP|UDP|SCTP))?$`)
	serviceURL   = regexp.MustCompile(`^(tcp|udp|sctp)://`)
)

// setByKubernetes reports whether a variable describes a Service. A name that ends
// in _PORT may be a guess at a setting, so its value decides.
func setByKubernetes(name, value string) bool {
	return serviceField.MatchString(name) || serviceLink.MatchString(name) && serviceURL.MatchString(value)
}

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

// SecretFile names the file that a secret was read from, or is "" if it was given otherwise. A secret that has such a
// field beside it is read again at each use, so that it can be rotated under a running daemon.
type SecretFile string

// Current returns what the file holds now. While it is unreadable or empty, as in the middle of a rotation, and
// without a file, it returns the value that was loaded.
func (f SecretFile) Current(loaded string) string {
	if f == "" {
		return loaded
	}
	if secret, _ := readSecret(string(f)); secret != "" {
		return secret
	}
	return loaded
}

func readSecret(name string) (string, error) {
	secret, err := os.ReadFile(name)
	return strings.TrimRight(strings.TrimPrefix(string(secret), "\ufeff"), "\r\n"), err
}

// CurrentURL is the connection string with the login that its file holds now. Another server or database needs a
// restart, or the lease and the pool would be in different places.
func (p Postgres) CurrentURL() string {
	if current := p.URLFile.Current(p.URL); current != p.URL && sameDatabase(current, p.URL) {
		return current
	}
	return p.URL
}

func sameDatabase(one, other string) bool {
	a, errA := connstring.Conn(one)
	b, errB := connstring.Conn(other)
	return errA == nil && errB == nil && a.Host == b.Host && a.Port == b.Port && a.Database == b.Database
}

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
