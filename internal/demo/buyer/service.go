package buyer

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/demo/answercheck"
)

// Service is a [Shop] that calls an instance of `reconciler gateway` over HTTP.
type Service struct {
	Addr  string // host:port
	Token string
}

// Buy implements [Shop]. It marks first attempts.
func (s Service) Buy(ctx context.Context, r client.Request) answercheck.Answer {
	return s.answer(ctx, "/v1/reserve", r)
}

// Poll implements [Shop].
func (s Service) Poll(ctx context.Context, r client.Request) answercheck.Answer {
	return s.answer(ctx, "/v1/lookup", r)
}

// answer treats a call without a reply as busy: after both, the app makes the same call again.
func (s Service) answer(ctx context.Context, path string, r client.Request) answercheck.Answer {
	reply, err := s.post(ctx, path, r)
	if err != nil {
		return answercheck.Answer{Gateway: s.Addr + " (no reply)", Code: answercheck.Busy}
	}
	return answercheck.Answer{Gateway: s.Addr, Code: reply.Code, Final: reply.Final, ReservationID: reply.ReservationID, OrderID: reply.OrderID}
}

func (s Service) post(ctx context.Context, path string, r client.Request) (reply client.Reply, err error) {
	body, err := json.Marshal(map[string]any{
		"activity_id": r.ActivityID, "sku_id": r.SKUID, "user_id": r.UserID, "request_id": r.RequestID, "first_attempt": !r.Retry,
	})
	if err != nil {
		return reply, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.Addr+path, bytes.NewReader(body))
	if err != nil {
		return reply, err
	}
	request.Header.Set("Authorization", "Bearer "+s.Token)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return reply, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&reply)
	return reply, err
}
