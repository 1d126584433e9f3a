package gateway

import (
	"net/http"
	"strings"
	"testing"
)

func pageOf(skuIDs string) string { return `{"activity_id":1,"sku_ids":` + skuIDs + `}` }

func TestAPageIsUnknownWhileRedisIsDown(t *testing.T) {
	t.Parallel()

	s := start(t, withoutStores(t))
	const want = `{"skus":[{"sku_id":"18446744073709551617","state":"UNKNOWN"},{"sku_id":"b","state":"UNKNOWN"}]}` + "\n"

	if h := s.post(pathAvailability, pageOf(`[18446744073709551617,"b"]`)); h.Status != http.StatusOK || h.Body != want {
		t.Errorf("status %d: %s", h.Status, h.Body)
	}
	if n := count(t, s.metrics, "http_responses_total", "availability"); n != 1 {
		t.Errorf("%d responses are counted", n)
	}
}

var invalidPages = map[string]string{
	"":                  "not one JSON object",
	anyPurchase:         `"sku_id" is not a field`,
	`{"sku_ids":[1]}`:   "activity_id: is missing",
	`{"activity_id":1}`: "sku_ids: want an array",
	pageOf(`"1,2"`):     "sku_ids: want an array",
	pageOf(`[]`):        "sku_ids: has 0 ids",
	pageOf(`[1,[2]]`):   "sku_ids: id 2: want a string or an integer",
	pageOf(`["a}"]`):    "sku_ids: id 1: activity and SKU ids are",

	pageOf(`[1],"sku_ids":[2]`):                    "sku_ids: is given twice",
	pageOf("[" + strings.Repeat("1,", 100) + "1]"): "has 101 ids: want 1 to 100",
}

func TestBadPageCallsGetTheirCause(t *testing.T) {
	t.Parallel()

	s := start(t, withoutStores(t))
	for body, cause := range invalidPages {
		if h := s.want(pathAvailability, body, "400 INVALID_REQUEST stop"); !strings.Contains(h.Error, cause) {
			t.Errorf("%.100s: %s, want %s", body, h.Error, cause)
		}
	}

	longest := `"` + strings.Repeat("x", 128) + `"`
	if h := s.post(pathAvailability, pageOf("["+strings.Repeat(longest+", ", 99)+longest+"]")); h.Status != http.StatusOK {
		t.Errorf("the largest call gets %s: %s", h.summary(), h.Error)
	}
}

// Whatever is accepted has only ids that the OpenAPI document allows.
func FuzzParsePageQuery(f *testing.F) {
	f.Add(pageOf(`[1,"\u0062"]`))
	for body := range invalidPages {
		f.Add(body)
	}

	f.Fuzz(func(t *testing.T, body string) {
		query, err := parsePageQuery([]byte(body))
		if err != nil {
			return
		}

		var ids []any
		for _, id := range query.skuIDs {
			ids = append(ids, id)
		}

		must(t, document().schemas["#/components/schemas/AvailabilityQuery"].Validate(map[string]any{"activity_id": query.activityID, "sku_ids": ids}))
	})
}
