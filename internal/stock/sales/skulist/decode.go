package skulist

import (
	"bytes"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/seckill/reconciler/internal/texts"
)

// The signatures of .xlsx or .ods files, and of .xls files.
const zipMagic, oleMagic = "PK\x03\x04", "\xd0\xcf\x11\xe0"

// decode returns the input as UTF-8 with Unix line endings.
func decode(r io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	switch {
	case err != nil:
		return "", err
	case bytes.HasPrefix(data, []byte(zipMagic)) && bytes.Contains(data, []byte("opendocument")):
		return "", refuse(texts.Say("list.workbook", "format", ".ods"))
	case bytes.HasPrefix(data, []byte(zipMagic)):
		return "", refuse(texts.Say("list.workbook", "format", ".xlsx"))
	case bytes.HasPrefix(data, []byte(oleMagic)):
		return "", refuse(texts.Say("list.workbook", "format", ".xls"))
	case len(data) > MaxBytes:
		return "", refuse(texts.Say("list.too_large", "mib", MaxBytes>>20))
	}
	data, _, err = transform.Bytes(unicode.BOMOverride(encodingWithoutBOM(data).NewDecoder()), data)
	if err != nil || bytes.IndexByte(data, 0) >= 0 {
		return "", refuse(texts.Say("list.not_text"))
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n", "\ufeff", "", "\u200b", "").Replace(string(data)), nil
}

// encodingWithoutBOM may take another legacy encoding for GBK. That garbles only names, since SKUs and units are ASCII.
func encodingWithoutBOM(data []byte) encoding.Encoding {
	var zeros [2]int // at even and odd offsets: ASCII in UTF-16 has a zero high byte
	for i, b := range data {
		if b == 0 {
			zeros[i%2]++
		}
	}
	switch {
	case zeros[1] > len(data)/16:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case zeros[0] > len(data)/16:
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	case utf8.Valid(data):
		return encoding.Nop
	default:
		return simplifiedchinese.GB18030
	}
}
