package skulist

import (
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

var (
	leadingDigit = regexp.MustCompile(`^[+-]?\p{Nd}`)
	threeDigits  = regexp.MustCompile(`^\d{3}$`)
	scientific   = regexp.MustCompile(`^\d([.,]\d+)?[eE]\+\d+$|^\d\.\d+[eE]\d\d$`)
	plainNumber  = regexp.MustCompile(`^\d+([.,]\d+)?$`)
	// zeroFraction leaves out three zeros, which may be a group of thousands.
	zeroFraction = regexp.MustCompile(`[.,](00?|0{4,})$`)
	spaceGrouped = regexp.MustCompile(`^[1-9]\d{0,2}([ '’]\d{3})+$`)
	commaGrouped = regexp.MustCompile(`^[1-9]\d{0,2}(,\d{3})+$`)
	groupMarks   = strings.NewReplacer(",", "", " ", "", "'", "", "’", "")
)

func validSKU(cell string) bool { return reservation.ValidateSaleID(cell) == nil }

func numeric(cell string) bool { return leadingDigit.MatchString(cell) }

// bareNumber leaves out names that start with a digit, such as "618库存".
func bareNumber(cell string) bool {
	return numeric(cell) && !strings.ContainsFunc(cell, unicode.IsLetter)
}

// parseUnits reads a whole number as spreadsheets format it. A comma is a decimal mark between semicolons, because such
// files come from locales that use one. Elsewhere it groups thousands.
func parseUnits(cell string, delimiter rune) (int64, bool) {
	cell = norm.NFKC.String(cell)
	decimalMark := "."
	if delimiter == ';' {
		decimalMark = ","
	}
	if fraction := zeroFraction.FindString(cell); strings.HasPrefix(fraction, decimalMark) {
		cell = strings.TrimSuffix(cell, fraction)
	}
	if spaceGrouped.MatchString(cell) || decimalMark == "." && commaGrouped.MatchString(cell) {
		cell = groupMarks.Replace(cell)
	}
	units, err := config.Int(cell)
	return units, err == nil && units >= 0 && units < reservation.MaxNumber
}
