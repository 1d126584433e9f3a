package adopt

import (
	"net/url"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"
)

// earlierSecrets are those of the plan that a new one replaces. They may have been deployed already, so they are kept.
type earlierSecrets struct {
	Postgres struct {
		URL string `yaml:"url"`
	} `yaml:"postgres"`
	Gateway struct {
		Key         string    `yaml:"key"`
		TokenSHA256 yaml.Node `yaml:"token_sha256"` // an operator may have written a list or one value
		PostgresURL string    `yaml:"postgres_url"`
	} `yaml:"gateway"`
}

// readSecrets returns none for a file that is missing or malformed. A malformed one was edited, so no plan overwrites it.
func readSecrets(dir, name string) (secrets earlierSecrets) {
	text, err := read(filepath.Join(dir, name))
	if err != nil || yaml.Unmarshal([]byte(text), &secrets) != nil {
		return earlierSecrets{}
	}

	return secrets
}

// passwordIn returns the password in a URL of the login, or "".
func passwordIn(address, login string) string {
	// Only the login is parsed, because net/url rejects some lists of hosts.
	credentials, _, _ := strings.Cut(address, "@")

	u, err := url.Parse(credentials + "@host")
	if err != nil || u.User.Username() != login {
		return ""
	}

	password, _ := u.User.Password()

	return password
}
