package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// guardFlags makes every flag of cmd and its children catch typing errors, so that
// no command has to think of it.
func (a *app) guardFlags(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !slices.Contains([]string{"int", "int64", "uint64", "float64", "duration", "string"}, f.Value.Type()) {
			return
		}
		f.Value = &guardedValue{Value: f.Value, flag: f, cmd: cmd, warn: a.warn}
		if f.DefValue == "0s" {
			f.DefValue = "0" // which the help leaves out
		}
	})
	for _, child := range cmd.Commands() {
		a.guardFlags(child)
	}
}

// selectingFlags select what a command works on. An operator who gives one twice may expect both values to count.
var selectingFlags = []string{"activity", "sku", "version", "bucket", "kind", "scope", "file", "from", "to"}

// waitingFlags limit a wait. A script may pass on a time that has run out.
var waitingFlags = []string{"wait", "patience"}

type guardedValue struct {
	pflag.Value
	flag *pflag.Flag
	cmd  *cobra.Command
	warn func(...string)
}

// Set checks the text before pflag reads it.
func (g *guardedValue) Set(text string) error {
	if name, ok := strings.CutPrefix(text, "--"); ok {
		if name, _, _ = strings.Cut(name, "="); g.cmd.Flags().Lookup(name) != nil { // --reason --dry-run would be no dry run
			return errors.New("its value is missing: that is the next flag")
		}
	}
	text, err := g.spell(text)
	switch {
	case err != nil:
		return err
	case g.Type() != "string" && strings.HasPrefix(text, "-"):
		if !slices.Contains(waitingFlags, g.flag.Name) {
			return fmt.Errorf("--%s %s is negative", g.flag.Name, text)
		}
		g.warn(fmt.Sprintf("--%s %s is negative, and counts as 0", g.flag.Name, text))
		text = "0"
	case g.flag.Changed && text != g.String() && slices.Contains(selectingFlags, g.flag.Name):
		g.warn(fmt.Sprintf("--%s is given twice, and only the last one counts: %q is left out. To work on both, run the command once for each", g.flag.Name, g.String()))
	}
	return g.Value.Set(text)
}

// spell returns the text in a form that pflag cannot misread. It would take 010 for 8.
func (g *guardedValue) spell(text string) (string, error) {
	switch g.Type() {
	case "string":
		if text != "" && (g.flag.Name == "activity" || g.flag.Name == "sku") {
			return text, g.checkIDs(text)
		}
		return text, nil
	case "duration":
		d, err := config.Duration(text)
		return d.String(), err
	case "float64":
		x, err := config.Float(text)
		return fmt.Sprint(x), err
	default:
		if n, err := strconv.ParseUint(text, 10, 64); err == nil && g.Type() == "uint64" {
			return strconv.FormatUint(n, 10), nil
		}
		n, err := config.Int(text)
		return strconv.FormatInt(n, 10), err
	}
}

// takesList annotates a flag that accepts several ids, separated by commas.
const takesList = "takes_list"

func (g *guardedValue) checkIDs(text string) error {
	if _, list := g.flag.Annotations[takesList]; !list {
		return reservation.ValidateSaleID(text)
	}
	for id := range strings.SplitSeq(text, ",") {
		if err := reservation.ValidateSaleID(id); err != nil {
			return err
		}
	}
	return nil
}

// withList points from an id that was not found to the command that lists such ids.
func withList(cmd *cobra.Command, err error) error {
	if errors.Is(err, reconcile.ErrNoScope) {
		return fmt.Errorf("%w\nsee reconciler sale list", err)
	}
	if errors.Is(err, pgstore.ErrNotFound) && cmd.HasParent() {
		for _, sibling := range cmd.Parent().Commands() {
			if sibling.Name() == "list" {
				return fmt.Errorf("%w\nsee %s", err, sibling.CommandPath())
			}
		}
	}
	return err
}

// warnOfUnknownKinds says that a kind of task is unknown, since finding no such task would look like an all-clear.
func (a *app) warnOfUnknownKinds(kinds ...string) {
	var known []string
	for _, kind := range reconcile.Kinds() {
		known = append(known, kind.ID)
	}
	for _, kind := range kinds {
		if !slices.Contains(known, kind) {
			a.warn(fmt.Sprintf("there is no kind of task %q; %s", kind, config.Suggest(kind, known)))
		}
	}
}

// checkRegistered refuses a selection that matches no scope, and says which part of it is wrong.
func checkRegistered(ctx context.Context, store *pgstore.Store, s reservation.Selection) error {
	if s.All() {
		return nil
	}
	// Each of these names one part more than the one before.
	steps := [...]reservation.Selection{{}, {ActivityID: s.ActivityID}, {ActivityID: s.ActivityID, SKUID: s.SKUID}, s, s}
	steps[pgstore.PartBucket].Bucket = nil
	var named []string
	for i, wanted := range selectionParts(s) {
		if wanted == "" {
			continue
		}
		named = append(named, wanted)
		part := pgstore.ScopePart(i)
		found, err := store.Registry.PartValues(ctx, steps[i+1], part, 1)
		if err != nil {
			return err
		}
		if len(found) > 0 {
			continue
		}
		const mostNamed = 8
		others, err := store.Registry.PartValues(ctx, steps[i], part, mostNamed+1)
		if err != nil {
			return err
		}
		hint := "see `reconciler sale list`"
		if n := len(others); n > 0 && n <= mostNamed {
			noun, _, _ := strings.Cut(wanted, " ")
			hint = "there is " + noun + " " + strings.Join(others, ", "+noun+" ")
		}
		return fmt.Errorf("no scope is registered for %s: %s", strings.Join(named, ", "), hint)
	}
	return nil
}

// warnIfNotCurrent warns that buyers will not notice a change to a version that is not the current one.
func (a *app) warnIfNotCurrent(ctx context.Context, svc *services.Services, activityID string, version int64) {
	a.warn(a.translated(svc.Sales.NotCurrentWarnings(ctx, activityID, version))...)
}

// explainEmpty warns if there is nothing to list or to do because of an unknown id. That is no error:
// scripts use lists to ask whether something exists, and may run before a sale is created.
func (a *app) explainEmpty(ctx context.Context, store *pgstore.Store, s reservation.Selection) {
	if err := checkRegistered(ctx, store, s); err != nil {
		a.warn(err.Error())
	}
}

// selectionParts names activity, SKU, version and bucket; "" where the selection takes all.
func selectionParts(s reservation.Selection) (parts [4]string) {
	if s.ActivityID != "" {
		parts[0] = "activity " + s.ActivityID
	}
	if s.SKUID != "" {
		parts[1] = "SKU " + s.SKUID
	}
	if s.Version != nil {
		parts[2] = fmt.Sprint("version ", *s.Version)
	}
	if s.Bucket != nil {
		parts[3] = fmt.Sprint("bucket ", *s.Bucket)
	}
	return parts
}
