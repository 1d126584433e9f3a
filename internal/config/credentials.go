package config

import (
	"path/filepath"
	"reflect"
	"strings"
)

// unitCredentialPrefix keeps the credentials of the shipped units apart from those of an operator's drop-ins.
const unitCredentialPrefix = "reconciler."

// addCredentials reads the secrets that the file leaves at their defaults from the folder beside it, as postgres.url from
// postgres_url. Only root may read that folder, so the service reads the copies that systemd makes of the same files.
func (l *loader) addCredentials(folder string, environ []string) {
	defaults := reflect.ValueOf(Default())
	for _, f := range fields {
		if set := l.values[f.path].node; f.secret == "" || set != nil && set.Value != defaults.FieldByIndex(f.index).String() {
			continue
		}
		for _, name := range credentialFiles(f.credential(), folder, environ) {
			if secret, _ := readSecret(name); secret != "" { // the units pass an empty one for a missing file
				value := givenText(secret, name)
				value.file = SecretFile(name)
				l.values[f.path] = value
				break
			}
		}
	}
}

func (f field) credential() string { return strings.ReplaceAll(f.path, ".", "_") }

// credentialFiles lists the original first: unlike systemd's copy, it can be rotated without a restart.
func credentialFiles(name, folder string, environ []string) []string {
	files := []string{filepath.Join(folder, name)}
	for _, variable := range environ {
		if copies, found := strings.CutPrefix(variable, "CREDENTIALS_DIRECTORY="); found && copies != "" {
			files = append(files, filepath.Join(copies, unitCredentialPrefix+name))
		}
	}
	return files
}
