package sales

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/sales/skulist"
)

// The keys of a version in a file are the flags of `sale create`.
var (
	requiredKeys = []string{"activity", "sku", "total", "starts", "ends"}
	optionalKeys = []string{"version", "buckets", "retention", "allow_small"}
)

const maxFileErrors = 100

// ReadFile reads versions from YAML. The defaults hold where a version says nothing:
//
//	defaults: {activity: "10001", version: 7, starts: 2026-11-11T00:00:00Z, ends: 2026-11-11T02:00:00Z}
//	versions:
//	  - {sku: "88001", total: 10000, buckets: 4}
//	  - {sku: "88002", total: 500}
func ReadFile(r io.Reader) ([]Spec, error) {
	top, err := config.YAML(r)
	if err != nil {
		return nil, err
	}
	defaults := entry{spec: Spec{Version: 1, VersionOmitted: true, Buckets: 1, Retention: DefaultRetention}}
	for _, key := range slices.Sorted(maps.Keys(top)) {
		if key == "defaults" {
			defaults, err = defaults.with(top[key])
		} else if key != "versions" {
			err = fmt.Errorf("unknown key %q: a file has `defaults` and `versions`, and all else is indented below them", key)
		}
		if err != nil {
			return nil, err
		}
	}
	versions := top["versions"]
	if versions == nil || versions.Kind != yaml.SequenceNode || len(versions.Content) == 0 {
		return nil, errors.New("the list `versions` is empty or missing: begin each version with \"- \"")
	}
	var specs []Spec
	var errs []error
	for i, node := range versions.Content {
		e, err := defaults.with(node)
		if err == nil {
			err = e.checkComplete()
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("versions[%d]: %w", i, err))
		}
		if len(errs) == maxFileErrors {
			return nil, errors.Join(append(errs, errors.New("the rest of the file was not checked"))...)
		}
		specs = append(specs, e.spec)
	}
	return specs, errors.Join(errs...)
}

// SpecsOfList describes one version for each SKU of a list. All other values come from common.
func SpecsOfList(list skulist.List, common Spec) ([]Spec, error) {
	specs := make([]Spec, len(list.Items))
	for i, item := range list.Items {
		spec := common
		spec.SKUID, spec.Total = item.SKU, item.Units
		err := spec.Validate()
		if wrong, ok := errors.AsType[*SpecError](err); ok && wrong.Field == "buckets" { // the one rule that depends on the row
			wrong.Why = item.Problem(wrong.Why)
		}
		if err != nil {
			return nil, err
		}
		specs[i] = spec
	}
	return specs, nil
}

// entry is a version as far as the file has described it.
type entry struct {
	spec  Spec
	given []string // keys
}

// with returns a copy of the entry with the node's values laid over it.
func (e entry) with(node *yaml.Node) (entry, error) {
	values, err := config.Mapping(node)
	errs := []error{err}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		value := values[key]
		if config.IsEmpty(value) && slices.Contains(slices.Concat(requiredKeys, optionalKeys), key) {
			continue
		}
		text, err := config.Scalar(value)
		if err == nil {
			err = setField(&e.spec, key, text)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("line %d: %s %.60q: %w", value.Line, key, text, err))
		}
		e.given = append(slices.Clip(e.given), key)
	}
	return e, errors.Join(errs...)
}

func (e entry) checkComplete() error {
	var errs []error
	for _, key := range requiredKeys {
		if !slices.Contains(e.given, key) {
			errs = append(errs, fmt.Errorf("%s is missing", key))
		}
	}
	return errors.Join(errs...)
}

func setField(s *Spec, key, text string) (err error) {
	var instant Instant
	switch key {
	case "activity":
		s.ActivityID = text
	case "sku":
		s.SKUID = text
	case "version":
		s.Version, err = config.Int(text)
		s.VersionOmitted = false
	case "total":
		s.Total, err = config.Int(text)
	case "buckets":
		s.Buckets, err = config.Int(text)
	case "starts":
		err = instant.Set(text)
		s.StartsAt = instant.At
		s.StartsIn = instant.fromNow()
	case "ends":
		err = instant.Set(text)
		s.EndsAt = instant.At
		s.EndsIn = instant.fromNow()
	case "retention":
		s.Retention, err = config.Duration(text)
	case "allow_small", "allow-small":
		s.AllowSmall, err = config.Bool(text)
	default:
		err = errors.New("unknown key; " + config.Suggest(key, slices.Concat(requiredKeys, optionalKeys)))
	}
	return err
}
