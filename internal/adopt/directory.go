package adopt

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// checksumFile lets a later plan tell whether this one can be replaced. Apply does not read it.
const checksumFile = ".checksums.json"

// checksums is the content of [checksumFile].
type checksums struct {
	Database string            `json:"database"`
	Files    map[string]string `json:"files"`
}

func checksum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// draft is a plan that has not been saved yet.
type draft struct {
	content   map[string]string // by file name
	database  string            // see [database.fingerprint]
	ownSelect string            // the content of --orders
}

// Exists reports whether the directory has any file of a plan.
func Exists(dir string) bool {
	return slices.ContainsFunc(files, func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	})
}

// save replaces an earlier plan only if that loses nothing. The checksums are written last, so the files of an
// interrupted run count as edited.
func (d draft) save(dir string) error {
	edited, err := d.editedFiles(dir)
	if err != nil {
		return err
	}
	if err := d.refuseLostEdits(dir, edited); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	sums := checksums{Database: d.database, Files: map[string]string{}}
	for _, name := range files {
		if err := writePrivate(filepath.Join(dir, name), []byte(d.content[name])); err != nil {
			return err
		}
		if !slices.Contains(edited, name) { // an edit that was carried over is still the operator's only copy
			sums.Files[name] = checksum(d.content[name])
		}
	}
	encoded, err := json.Marshal(sums)
	if err != nil {
		return err
	}
	return writePrivate(filepath.Join(dir, checksumFile), encoded)
}

// editedFiles lists the files that differ from what the earlier plan wrote. It fails if that plan may have been
// applied, because its undo.sql and its password are then the only record of what was installed.
func (d draft) editedFiles(dir string) (edited []string, _ error) {
	if !Exists(dir) {
		return nil, nil
	}
	const advice = "Name a new directory, or delete the earlier plan if it was never applied"
	var earlier checksums
	encoded, err := os.ReadFile(filepath.Join(dir, checksumFile))
	if err != nil || json.Unmarshal(encoded, &earlier) != nil {
		return nil, fmt.Errorf("no plan was written: %s already has files with a plan's names, and nothing shows that they are unedited. %s", dir, advice)
	}
	if earlier.Database != d.database {
		return nil, fmt.Errorf("no plan was written: the plan in %s is for another database URL, or was fully or partly applied. "+
			"To finish an interrupted installation, run `reconciler adopt apply`. %s", dir, advice)
	}
	for _, name := range files {
		text, err := os.ReadFile(filepath.Join(dir, name))
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		case checksum(string(text)) != earlier.Files[name]:
			edited = append(edited, name)
		}
	}
	return edited, nil
}

// refuseLostEdits allows only an edited orders.sql that was passed as --orders, since the new plan contains it.
func (d draft) refuseLostEdits(dir string, edited []string) error {
	var lost []string
	var keepSelect string
	for _, name := range edited {
		path := filepath.Join(dir, name)
		if name == OrdersFile {
			if text, err := read(path); err == nil && pgstore.WithoutSemicolon(text) == pgstore.WithoutSemicolon(d.ownSelect) {
				continue
			}
			keepSelect = ". To keep your SELECT, pass --orders " + path + ", without --cancelled"
		}
		lost = append(lost, path)
	}
	if len(lost) == 0 {
		return nil
	}
	return fmt.Errorf("no plan was written: it would overwrite your edits in %s. Name a new directory, or delete these files to discard the edits%s",
		strings.Join(lost, ", "), keepSelect)
}

// writePrivate creates the file afresh, so that a new password inherits neither wider permissions nor a link.
func writePrivate(path string, content []byte) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.WriteFile(path, content, 0o600)
}
