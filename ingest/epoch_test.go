package ingest

import (
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

func TestAnEpochsFiguresMayHaveAnyNameInEveryTextFormat(t *testing.T) {
	for contentType, body := range map[string]string{
		api.NDJSON: `{"accuracy":0.8,"epoch":3,"loss":2500,"lr":null}`,
		api.JSON:   `[{"epoch":3,"accuracy":0.8,"loss":2500}]`,
		api.CSV:    "epoch,accuracy,loss,lr\n3,0.8,2500,nan\n",
	} {
		w := newWorld()
		server, _ := serve(t, w, Options{})

		got := post(t, server, contentType, strings.NewReader(body))

		if got.status != 200 {
			t.Fatalf("%s: %s", contentType, got.where())
		}
		want := loop.Epoch{Number: 3, Figures: `{"accuracy":0.8,"loss":2500}`}
		if row := w.counted[0].Rows[0]; row.Kind() != loop.EpochParts || *row.Epoch != want {
			t.Errorf("%s: got %+v", contentType, row)
		}
	}
}

func TestAMistakeInAnEpochGetsOneError(t *testing.T) {
	for _, c := range []struct{ contentType, body, want string }{
		{api.NDJSON, `{"accuracy":0.8,"loss":1}`, "whole_set"},
		{api.NDJSON, `{"epoch":1,"example":"a","correct":true,"accuracy":0.8}`, "neither a row field"},
		{api.NDJSON, `{"epoch":1,"accuracy":0.8,"phase":"val"}`, "neither a row field"},
		{api.NDJSON, `{"epoch":1,"lr":1}` + "\n" + `{"example":"a","correct":true}`, "only some rows have an epoch"},
		{api.CSV, "epoch,accuracy\n1,high\n", "not a number"},
	} {
		server, _ := serve(t, newWorld(), Options{})

		got := post(t, server, c.contentType, strings.NewReader(c.body))

		if errs := got.Errors; len(errs) != 1 || !strings.Contains(errs[0].Message, c.want) {
			t.Errorf("%s: got %+v, want one error with %q", c.body, errs, c.want)
		}
	}
}
