package adopt

import (
	"os"
	"path/filepath"
	"strings"
)

// The lines of setup.sql that show what a plan contains.
const (
	additionHeading = "-- Adds to an installed reconciler."
	gatewayHeading  = "-- 7. The gateway's login."
	consumerHeading = "-- 8. The consumer's login"
	stockInclude    = "-- include: " + StockFile
)

// Contents are the optional parts of a saved plan.
type Contents struct {
	Addition bool // it adds to an installation, and has no config.yaml or orders.sql
	Stock    bool
	Gateway  bool // false once gateway.yaml was moved to the gateway's machine
	Consumer bool // likewise for consumer.yaml
}

// ContentsOf goes by setup.sql, because the shop may keep a stock.sql or gateway.yaml of its own in the directory.
func ContentsOf(dir string) Contents {
	setup, _ := read(filepath.Join(dir, SetupFile)) // [Marks] reports an unreadable file

	return Contents{
		Addition: strings.Contains(setup, additionHeading),
		Stock:    strings.Contains(setup, stockInclude),
		Gateway:  strings.Contains(setup, gatewayHeading) && hasFile(dir, GatewayFile),
		Consumer: strings.Contains(setup, consumerHeading) && hasFile(dir, ConsumerFile),
	}
}

// reviewed lists the files that can have questions and warnings.
func (c Contents) reviewed() (names []string) {
	if !c.Addition {
		names = append(names, ConfigFile, OrdersFile)
	}

	if c.Stock {
		names = append(names, StockFile)
	}

	if c.Gateway {
		names = append(names, GatewayFile)
	}

	if c.Consumer {
		names = append(names, ConsumerFile)
	}

	return append(names, SetupFile, UndoFile)
}

func hasFile(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}
