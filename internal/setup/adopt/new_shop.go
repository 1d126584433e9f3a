package adopt

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

// The lines of config.yaml that only a new shop gets.
const (
	modeAct     = "mode: act\n"
	resellingOn = "returns:\n  enabled: true\n"
)

// recognizeNewShop reports whether the shop starts with the gateway service, and has never sold a reserved unit. Such a shop
// has no gateway of its own that the daemon could misread, so it has nothing to observe first.
// An empty Redis alone proves too little: the key prefix may be wrong, or Redis may have lost its data.
func (p Plan) recognizeNewShop(ctx context.Context, shop *pgstore.Shop) (bool, error) {
	if !p.Gateway || p.addition || p.Found.Report != nil {
		return false, nil
	}

	orders, err := shop.Orders(ctx, p.Found.OwnSelect)
	if err != nil {
		return false, err
	}

	reserved, err := orders.HaveReservation(ctx)

	return err == nil && !reserved, err
}

// consoleTokenHash returns the hash of the console's token, or "" for a plan without a token. A new shop gets a token, and a
// rerun keeps an earlier one.
func (p Plan) consoleTokenHash(d *draft, dir string) string {
	earlier := readSecrets(dir, ConfigFile).Admin.ChangeTokenSHA256
	if !p.newShop && earlier == "" {
		return ""
	}

	return d.addToken(dir, ConsoleTokenFile, earlier)
}

func (p Plan) modeSetting() string {
	if p.newShop {
		return p.comment(texts.Say("adopt.config_mode_act")) + modeAct
	}

	return p.comment(texts.Say("adopt.config_mode")) + "mode: observe\n"
}

func (p Plan) loginSetting(tokenHash string) string {
	if tokenHash == "" {
		return p.comment(texts.Say("adopt.config_login")) + "# admin:\n#   change_token_sha256: SHA256\n"
	}

	return p.comment(texts.Say("adopt.config_token")) + "admin:\n  change_token_sha256: " + quoted(tokenHash) + "\n"
}

func (p Plan) resellingSetting() string {
	setting := "# returns:\n#   enabled: true\n"
	if p.newShop && p.Stock != "" {
		setting = resellingOn
	}

	return p.comment(texts.Say("adopt.config_reselling")) + setting
}

// Choices says which settings a saved plan has switched on for a new shop. It is empty for any other shop.
func Choices(dir string) (choices []texts.Text) {
	settings, _ := read(filepath.Join(dir, ConfigFile)) // A plan that adds to an installation has no such file.

	if strings.Contains(settings, "\n"+resellingOn) {
		choices = append(choices, texts.Say("adopt.new_shop_resells"))
	} else if strings.Contains(settings, "\n"+modeAct) {
		choices = append(choices, texts.Say("adopt.new_shop"))
	}

	if hasFile(dir, ConsoleTokenFile) {
		choices = append(choices, texts.Say("adopt.planned_token"))
	}

	return choices
}
