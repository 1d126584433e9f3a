package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestARoutesPropertiesReplaceTheDefault(t *testing.T) {
	loaded, err := loadVariables("RECONCILER_ROCKETMQ_ROUTES=[{activities: 1}, {activities: 2, properties: {}}, {activities: 3, properties: {t: 007}}]")
	if err == nil { // as `config show` prints them
		loaded, err = loadVariables("RECONCILER_ROCKETMQ_PROPERTIES="+format(Properties{"u": "${user_id}"}), "RECONCILER_ROCKETMQ_ROUTES="+format(loaded.Config.RocketMQ.Routes))
	}
	var got []Properties
	for _, route := range loaded.Config.RocketMQ.Routed() {
		got = append(got, route.Properties)
	}
	if err != nil || fmt.Sprint(got) != `[{"u":"${user_id}"} {"u":"${user_id}"} {} {"t":"007"}]` {
		t.Errorf("%v, %v", got, err)
	}
}

func TestBadPropertiesAreRefused(t *testing.T) {
	for _, c := range [][2]string{
		{"tenant=7", "want names and values"},
		{"{tenant:7}", "has no value"},
		{"{tenant: ' '}", "is empty"},
		{"{tenant: '${'}", "no placeholder"},
		{`{tenant: "7\x02"}`, "control character"},
		{`{"a\x01": 7}`, "not a property name"},
		{"{TRAN_MSG: true}", "reserved"},
		{"{seckill_form: x}", "reserved"},
		{"{a: " + strings.Repeat("x", maxProperties) + "}", "16 KiB"},
	} {
		for _, variable := range []string{"PROPERTIES=" + c[0], "ROUTES=[{activities: 1, properties: " + c[0] + "}]"} {
			if _, err := loadVariables("RECONCILER_ROCKETMQ_" + variable); err == nil || !strings.Contains(err.Error(), c[1]) {
				t.Errorf("%.80s: %v, want %q", variable, err, c[1])
			}
		}
	}
}
