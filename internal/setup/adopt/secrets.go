package adopt

import (
	"net/url"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/seckill/reconciler/internal/admin"
)

// earlierSecrets are those of the plan that a new one replaces. They may have been deployed already, so they are kept.
type earlierSecrets struct {
	Postgres struct {
		URL string `yaml:"url"`
	} `yaml:"postgres"`
	Admin struct {
		ChangeTokenSHA256 string `yaml:"change_token_sha256"`
	} `yaml:"admin"`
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

func (s earlierSecrets) gatewayTokenHash() string {
	if listed := s.Gateway.TokenSHA256.Content; len(listed) > 0 {
		return listed[0].Value
	}

	return s.Gateway.TokenSHA256.Value
}

// addToken returns the hash of the token in a file. It generates a token only if the earlier plan has left neither the
// token nor its hash: the file may have been moved to whoever uses the token.
func (d *draft) addToken(dir, file, earlierHash string) (hash string) {
	text, _ := read(filepath.Join(dir, file)) // An unreadable file keeps the draft from being saved.
	if token := strings.TrimSpace(text); token != "" {
		return checksum(token)
	}

	if earlierHash != "" {
		return earlierHash
	}

	token, hashed := admin.NewToken()
	d.content[file] = token + "\n"

	return hashed.String()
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
