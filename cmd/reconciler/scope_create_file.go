package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/sales/skulist"
)

// requireCreationFlags adds the flag rules that depend on the source of the SKUs: flags, a SKU list, or YAML.
func requireCreationFlags(cmd *cobra.Command, _ []string) error {
	flags := cmd.Flags()
	values := []string{"activity", "version", "starts", "ends", "total", "buckets", "retention", "allow-small"}
	switch extension := strings.ToLower(filepath.Ext(flags.Lookup("file").Value.String())); {
	case !flags.Changed("file"):
		cmd.MarkFlagsRequiredTogether("activity", "sku", "version", "total", "starts", "ends")
	case extension == ".yaml" || extension == ".yml":
		for _, name := range values {
			cmd.MarkFlagsMutuallyExclusive("file", name)
		}
	case extension == ".csv" || extension == ".tsv" || slices.ContainsFunc(values, flags.Changed):
		require(cmd, "activity", "version", "starts", "ends")
	}
	return nil
}

// readVersions reads a SKU list if the flags describe the sale, and YAML otherwise.
func (a *app) readVersions(cmd *cobra.Command, name string, common sales.Spec) (specs []sales.Spec, err error) {
	in := a.stdin
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }() // it was only read
		in = file
	}
	if cmd.Flags().Changed("activity") {
		specs, err = a.readSKUList(in, common, cmd.Flags().Changed("total"))
	} else {
		specs, err = sales.ReadFile(in)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return specs, nil
}

func (a *app) readSKUList(in io.Reader, common sales.Spec, hasTotal bool) ([]sales.Spec, error) {
	list, err := skulist.Read(in)
	if err != nil {
		return nil, err
	}
	var fallback *int64
	if hasTotal {
		fallback = &common.Total
	}
	if err := list.FillUnits(fallback); err != nil {
		return nil, err
	}
	for _, note := range list.Notes {
		a.warn(note.EN)
	}
	return sales.SpecsOfList(list, common)
}
