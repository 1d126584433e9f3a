//go:build integration

package frontends

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/reservation"
)

// frontEnd is one way to ask for an action. In its command line, path or fields, $A stands for the sale's activity.
type frontEnd struct {
	name          string
	wholeActivity bool
	run           func(reservation.VersionID) error
}

type fields map[string]string

const (
	salePath     = "/scopes/$A/" + sku + "/1"
	activityPath = "/activities/$A"
	saleFlags    = " --activity $A --sku " + sku + " --version 1"
)

func (s *shop) frontEnds(action string) []frontEnd {
	form := fields{"reason": reason}
	button := fields{"reason": reason, "action": action}
	command := "sale " + action
	page := "/" + action

	var ways []frontEnd

	switch action {
	case "create":
		return s.creations(sku+"\n"+secondSKU, "1")
	case "cancel":
		return []frontEnd{s.command("transfer cancel t$A")}
	case "abandon":
		form["lost"] = "true"
		return []frontEnd{s.command("sale close --activity $A --lost --yes"), s.console(activityPath+"/close", form), s.api(activityPath+"/close", form)}
	case "reschedule":
		form["longer_by"] = "1h"
		command += " --longer-by 1h --yes"
		ways = []frontEnd{s.api(salePath+page, form)}
	case "close":
		command += " --yes"
		ways = []frontEnd{s.api(salePath+page, form), s.api(salePath, button), s.console(salePath, button)}
	default:
		ways = []frontEnd{s.api(salePath, button), s.console(salePath, button)}
	}

	for _, way := range []frontEnd{s.command(command + " --activity $A"), s.console(activityPath+page, form), s.api(activityPath+page, form)} {
		way.wholeActivity = true
		ways = append(ways, way)
	}

	return append(ways, s.command(command+saleFlags), s.console(salePath+page, form))
}

// creations are the ways to create a version of the listed SKUs, with the values of [shop.newSale].
func (s *shop) creations(list, version string) []frontEnd {
	file := filepath.Join(s.t.TempDir(), "skus.csv")
	s.must(os.WriteFile(file, []byte(list), 0o600))

	form := fields{
		"activity": "$A", "version": version, "total": "200", "buckets": "2",
		"starts": s.starts.Format(time.RFC3339), "ends": s.ends.Format(time.RFC3339),
	}

	words := []string{"sale create --file", file}
	for name, value := range form {
		words = append(words, "--"+name, value)
	}
	form["sku"] = list

	return []frontEnd{s.command(strings.Join(words, " ")), s.console("/scopes/new", form), s.api("/scopes", form)}
}

func fill(text string, sale reservation.VersionID) string {
	return strings.ReplaceAll(text, "$A", sale.ActivityID)
}

func (s *shop) command(line string) frontEnd {
	return frontEnd{name: line, run: func(sale reservation.VersionID) error {
		_, err := s.Try(append(strings.Fields(fill(line, sale)), "--actor", operator, "--reason", reason)...)
		return err
	}}
}

func (s *shop) api(path string, form fields) frontEnd {
	return frontEnd{name: "API " + path, run: func(sale reservation.VersionID) error {
		_, err := s.post(path, form, sale)
		return err
	}}
}

func (s *shop) post(path string, form fields, sale reservation.VersionID) (string, error) {
	body, err := json.Marshal(form)
	s.must(err)

	header := http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + token}, admin.ActorHeader: {operator}}

	return s.send(http.DefaultClient, http.MethodPost, "/api/v1"+fill(path, sale), header, fill(string(body), sale))
}

func (s *shop) console(path string, form fields) frontEnd {
	return frontEnd{name: "console " + path, run: func(sale reservation.VersionID) error {
		values := url.Values{"form_token": {s.formToken}}
		for name, value := range form {
			values.Set(name, fill(value, sale))
		}

		return s.submit(fill(path, sale), values)
	}}
}

func (s *shop) submit(path string, form url.Values) error {
	_, err := s.send(s.browser, http.MethodPost, path, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, form.Encode())
	return err
}

var formToken = regexp.MustCompile(`name="form_token" value="([^"]+)"`)

func (s *shop) signIn() error {
	if err := s.submit("/login", url.Values{"token": {token}, "actor": {operator}}); err != nil {
		return err
	}

	page, err := s.send(s.browser, http.MethodGet, "/scopes/new", nil, "")
	if err != nil {
		return err
	}

	found := formToken.FindStringSubmatch(page)
	if found == nil {
		return fmt.Errorf("the page has no form: %s", page)
	}
	s.formToken = found[1]

	return nil
}

// send returns an error for a refusal too.
func (s *shop) send(client *http.Client, method, path string, header http.Header, body string) (string, error) {
	request, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.adminAddr+path, strings.NewReader(body))
	s.must(err)
	maps.Copy(request.Header, header)

	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusBadRequest {
		return "", fmt.Errorf("%s: %s", response.Status, text)
	}

	return string(text), err
}
