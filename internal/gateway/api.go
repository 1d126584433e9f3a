package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/seckill/reconciler/client"
)

const (
	pathBuy          = "/v1/buy"
	pathReserve      = "/v1/reserve"
	pathLookup       = "/v1/lookup"
	pathAvailability = "/v1/availability"
	pathHealth       = "/healthz"
	pathReady        = "/readyz"
)

// errorCodes are the codes of the statuses with which the service rejects a call.
var errorCodes = map[int]string{
	http.StatusBadRequest:            client.CodeInvalidRequest,
	http.StatusUnauthorized:          "UNAUTHORIZED",
	http.StatusNotFound:              "UNKNOWN_ROUTE",
	http.StatusMethodNotAllowed:      "METHOD_NOT_ALLOWED",
	http.StatusRequestTimeout:        "REQUEST_TIMEOUT",
	http.StatusRequestEntityTooLarge: "REQUEST_TOO_LARGE",
}

// response is the outcome of a call.
type response struct {
	client.Reply
	Resume string `json:"resume,omitempty"`
	Error  string `json:"error,omitempty"`
	status int
	page   *client.Availability // if set, it is the whole body
	// withheldCode is the code that SYSTEM_BUSY stands in for. Health reports count it, because nothing has failed.
	withheldCode string
}

func (r *response) body() any {
	if r.page != nil {
		return r.page
	}

	return r
}

func reject(status int, why string) response {
	return response{Code: errorCodes[status], Next: client.NextStop, Error: why, status: status}
}

// jsonType is shared by all responses, which saves an allocation for each.
var jsonType = []string{"application/json"}

// serveAPI routes by hand, so that a wrong path or method also gets JSON and is counted.
func (s *Service) serveAPI(w http.ResponseWriter, r *http.Request) {
	markHandled(r)

	began, route := time.Now(), routeOther
	var answer response
	switch path := r.URL.Path; {
	case path == pathBuy:
		route, answer = s.buy(w, r)
	case path == pathReserve:
		route = routeReserve
		answer = call(s, w, r, parseRequest, s.reserve, client.NextRepeat)
	case path == pathLookup:
		route = routeLookup
		answer = call(s, w, r, parseQuery, s.lookup, client.NextPoll)
	case path == pathAvailability:
		route = routeAvailability
		answer = s.availability(w, r)
	case isProbe(r):
		s.serveProbe(w, r)
		return
	default:
		answer = s.unknownRoute(r)
	}

	header := w.Header()
	header["Content-Type"] = jsonType
	// A caller without a token must not keep one of the limited connections, nor make the server wait for its body.
	if s.stopping.Load() || answer.status != http.StatusOK && answer.status != http.StatusBadRequest {
		header.Set("Connection", "close")
	}
	s.metrics.responded(route, answer.status, cmp.Or(answer.withheldCode, answer.Code), time.Since(began))
	w.WriteHeader(answer.status)
	_ = json.NewEncoder(w).Encode(answer.body()) //nolint:errchkjson // the caller may be gone, and will then repeat the call
}

// unknownRoute counts a call as failed only if it has credentials. Others come from scanners and health checks.
func (s *Service) unknownRoute(r *http.Request) response {
	if r.Header.Get("Authorization") != "" {
		s.metrics.unhandledCall(reasonUnknownRoute)

		if s.log.due(reasonUnknownRoute) { // The path is not logged, because it may have a user id.
			s.log.Warn("a call had an unknown path, so its caller cannot buy: check that your backend's base URL has no path and no trailing slash", "from", r.RemoteAddr)
		}
	}

	return reject(http.StatusNotFound, "there is no such route: use POST "+pathBuy+", "+pathReserve+", "+pathLookup+" or "+pathAvailability)
}

// handleFunc answers the requests of one route.
type handleFunc[T any] func(context.Context, T) response

func (s *Service) reserve(ctx context.Context, request client.Request) response {
	reply, _, err := s.backend.reserve(ctx, &request)
	return s.explain(ctx, request.UserID, reply, err)
}

func (s *Service) lookup(ctx context.Context, query client.Query) response {
	reply, _, err := s.backend.lookup(ctx, query)
	return s.explain(ctx, query.UserID, reply, err)
}

// readCall returns the body of an authorized call, or else the response. An app that follows again makes the same call once more.
func (s *Service) readCall(w http.ResponseWriter, r *http.Request, again client.Next) (_ []byte, rejection *response) {
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		return nil, new(reject(http.StatusMethodNotAllowed, "use POST, with the ids in a JSON body"))
	}
	if !s.tokens.admit(r.Header.Get("Authorization")) {
		w.Header().Set("WWW-Authenticate", "Bearer")
		if s.log.due("token") {
			s.log.Warn("a call had no valid token, and was refused: if it came from your backend, compare its token with gateway.token_sha256", "from", r.RemoteAddr)
		}
		return nil, new(reject(http.StatusUnauthorized, "send the header Authorization: Bearer TOKEN, with a token whose hash is in gateway.token_sha256"))
	}
	body, err := readBody(r)
	switch {
	case errors.Is(err, errTooLarge):
		return nil, new(reject(http.StatusRequestEntityTooLarge, err.Error()))
	case errors.Is(err, os.ErrDeadlineExceeded):
		// The network may be at fault, and an earlier call may hold a unit, so the app must not stop.
		timeout := reject(http.StatusRequestTimeout, fmt.Sprintf("the request did not arrive within %s", readTimeout))
		timeout.Next = again
		return nil, &timeout
	case err != nil:
		return nil, new(reject(http.StatusBadRequest, "the body is incomplete, or its transfer encoding is broken"))
	}

	return body, nil
}

// call does what purchases and lookups share.
func call[T any](s *Service, w http.ResponseWriter, r *http.Request, parse func([]byte) (T, error), handle handleFunc[T], again client.Next) response {
	body, rejection := s.readCall(w, r, again)
	if rejection != nil {
		return *rejection
	}

	request, err := parse(body)
	if err != nil {
		return reject(http.StatusBadRequest, err.Error())
	}

	return handle(tracedContext(r), request)
}

// explain makes the response. It tells an error of package client to whoever can fix it: the caller, or the operator.
func (s *Service) explain(ctx context.Context, userID string, reply client.Reply, err error) response {
	if busy, ok := errors.AsType[*client.BusyError](err); ok {
		s.metrics.busy.WithLabelValues(busy.Kind).Inc()
		s.logBusy(ctx, userID, busy)
	}
	refused, ok := errors.AsType[*client.RefusedError](err)
	switch {
	case ok && refused.Code == client.CodeInvalidRequest:
		return response{Reply: reply, Error: refused.Err.Error(), status: http.StatusBadRequest}
	case ok && reply.Code == client.CodeSystemBusy:
		s.metrics.busy.WithLabelValues(kindTTLTooLong).Inc()
		if s.log.due(kindTTLTooLong) {
			s.log.Warn("buyers get SYSTEM_BUSY, because their reservations would outlast the sale's retention: lower gateway.reservation_ttl", "error", err)
		}
	}
	return response{Reply: reply, status: http.StatusOK}
}

var errTooLarge = fmt.Errorf("the body is larger than %d KiB", maxBodyBytes>>10)

func readBody(r *http.Request) ([]byte, error) {
	switch length := r.ContentLength; {
	case length > maxBodyBytes:
		return nil, errTooLarge
	case length >= 0:
		body := make([]byte, length)
		_, err := io.ReadFull(r.Body, body)
		return body, err
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBodyBytes+1))
	if len(body) > maxBodyBytes {
		return nil, errTooLarge
	}
	return body, err
}
