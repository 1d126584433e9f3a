package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/tidwall/gjson"

	"github.com/seckill/reconciler/client"
)

// maxPageSKUs is how many SKUs one call may name. With the longest ids, they fit into [maxBodyBytes].
const maxPageSKUs = 100

var pageFields = []string{"activity_id", "sku_ids"}

// pageQuery is the body of a call for a product page.
type pageQuery struct {
	activityID string
	skuIDs     []string
}

// availability answers a product page.
func (s *Service) availability(w http.ResponseWriter, r *http.Request) response {
	body, rejection := s.readCall(w, r, client.NextRepeat)
	if rejection != nil {
		return *rejection
	}

	query, err := parsePageQuery(body)
	if err != nil {
		return reject(http.StatusBadRequest, err.Error())
	}

	return response{page: new(s.backend.availability(r.Context(), query)), status: http.StatusOK}
}

func (b *backend) availability(ctx context.Context, q pageQuery) client.Availability {
	if gateway := b.gateway.Load(); gateway != nil {
		return gateway.Availability(ctx, q.activityID, q.skuIDs...)
	}

	var unknown client.Availability
	for _, id := range q.skuIDs {
		unknown.SKUs = append(unknown.SKUs, client.SKUAvailability{SKUID: id, State: client.SaleUnknown})
	}

	return unknown
}

func parsePageQuery(body []byte) (pageQuery, error) {
	values := make([]gjson.Result, len(pageFields))
	if err := parseFields(body, `{"activity_id":10001,"sku_ids":[88001,88002]}`, pageFields, values); err != nil {
		return pageQuery{}, err
	}

	activityID, err := parseID("activity_id", values[0])
	if err != nil {
		return pageQuery{}, fmt.Errorf("activity_id: %w", err)
	}

	skuIDs, err := parseSKUIDs(values[1])
	if err != nil {
		return pageQuery{}, fmt.Errorf("sku_ids: %w", err)
	}

	return pageQuery{activityID: activityID, skuIDs: skuIDs}, nil
}

func parseSKUIDs(list gjson.Result) ([]string, error) {
	if !list.IsArray() {
		return nil, errors.New("want an array, such as [88001,88002]")
	}

	items := list.Array()
	if len(items) == 0 || len(items) > maxPageSKUs {
		return nil, fmt.Errorf("has %d ids: want 1 to %d", len(items), maxPageSKUs)
	}

	ids := make([]string, len(items))
	for i, item := range items {
		id, err := parseID("sku_id", item)
		if err != nil {
			return nil, fmt.Errorf("id %d: %w", i+1, err)
		}

		ids[i] = id
	}

	return ids, nil
}
