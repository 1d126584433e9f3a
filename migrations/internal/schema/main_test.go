package main

import (
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

func committed(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../schema.sql")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestSchemaFileIsFresh(t *testing.T) {
	if want, err := generate(os.DirFS("../..")); err != nil || committed(t) != want {
		t.Errorf("schema.sql is out of date: run go generate ./migrations (%v)", err)
	}
}

func TestSchemaFileHasWhatTheServerHas(t *testing.T) {
	conn, err := pgx.Connect(t.Context(), stacktest.Database(t, stacktest.Shared(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	rows, _ := conn.Query(t.Context(), `SELECT proname::text, prosrc FROM pg_proc WHERE pronamespace = 'seckill'::regnamespace`)
	functions, err := pgx.CollectRows(rows, pgx.RowToStructByPos[struct{ Name, Body string }])
	if err != nil {
		t.Fatal(err)
	}
	schema := committed(t)
	for _, f := range functions {
		if f.Name == "order_columns" { // write_order_columns() gives it a body for the order tables of each database
			f.Body = "FUNCTION seckill.order_columns("
		}
		if !strings.Contains(schema, f.Body) {
			t.Errorf("schema.sql lacks the text of %s that is in force", f.Name)
		}
	}
	if n := strings.Count(schema, "\n-- In force since "); n != len(functions) {
		t.Errorf("schema.sql has %d functions, the server %d", n, len(functions))
	}
}
