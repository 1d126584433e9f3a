package migrations

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/pressly/goose/v3"
)

// gapError is a [SchemaTooOldError] whose missing steps lie below the highest that is applied.
type gapError struct {
	versions SchemaTooOldError
	missing  []int64
}

func (e *gapError) Error() string {
	text := fmt.Sprintf("schema seckill is at version %d, but lacks the earlier steps %v, which this binary needs: run \"reconciler migrate up\"",
		e.versions.Have, e.missing)
	if e.versions.Have > e.versions.Want { // this binary changes nothing in a newer schema
		text += " with the newer binary"
	}
	return text
}

func (e *gapError) Unwrap() error { return &e.versions }

// checkNoGap fails unless each step of schema seckill that this binary knows is applied.
func checkNoGap(applied []int64, versions SchemaTooOldError) error {
	steps, err := schemaSet.steps()
	if err != nil {
		return err
	}
	if missing := slices.DeleteFunc(steps, func(step int64) bool { return slices.Contains(applied, step) }); len(missing) > 0 {
		return &gapError{versions, missing}
	}
	return nil
}

// up applies the missing steps, also those below an applied one. It refuses if that would undo a part of the later step.
func (s set) up(p *goose.Provider, ctx context.Context) ([]*goose.MigrationResult, error) { //nolint:revive // the form of goose's own methods
	steps, err := p.Status(ctx)
	if err != nil {
		return nil, err
	}
	for i, missing := range steps {
		for _, later := range slices.Backward(steps[i+1:]) {
			if missing.State == goose.StatePending && later.State == goose.StateApplied {
				if err := s.mayFollow(missing.Source, later.Source); err != nil {
					return nil, err
				}
			}
		}
	}
	return p.Up(ctx)
}

func (s set) mayFollow(missing, later *goose.Source) error {
	older, err := s.definedBy(missing)
	if err != nil {
		return err
	}
	newer, err := s.definedBy(later)
	if err != nil {
		return err
	}
	for _, name := range older {
		if slices.Contains(newer, name) {
			return fmt.Errorf("step %[1]d is not recorded as applied, and applying it now would undo what step %[2]d has made of %[3]s. "+
				"If only its record was deleted, put that back: INSERT INTO %[4]s (version_id, is_applied) VALUES (%[1]d, true). "+
				"Otherwise run \"reconciler migrate down\" until step %[2]d is rolled back, and then \"reconciler migrate up\"",
				missing.Version, later.Version, name, s.table)
		}
	}
	return nil
}

// replaceable finds what a later step can define again.
var replaceable = regexp.MustCompile(`(?:CREATE (?:OR REPLACE )?(?:FUNCTION|PROCEDURE|VIEW|TRIGGER)|CREATE (?:UNIQUE )?INDEX(?: CONCURRENTLY)?(?: IF NOT EXISTS)?|ADD CONSTRAINT) ([\w.]+)`)

func (s set) definedBy(step *goose.Source) (names []string, _ error) {
	text, err := files.ReadFile(path.Join(s.dir, step.Path))
	if err != nil {
		return nil, fmt.Errorf("read the embedded migration %s: %w", step.Path, err)
	}
	up, _, _ := strings.Cut(string(text), "-- +goose Down")
	for _, match := range replaceable.FindAllStringSubmatch(up, -1) {
		names = append(names, match[1])
	}
	return names, nil
}
