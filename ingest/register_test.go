package ingest

import (
	"encoding/json"
	"net/http"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/loop"
)

// A Go or Python program can write every column of a row, and the description lists it.
func TestRowsHaveAllColumns(t *testing.T) {
	const python = "../python/src/hone/_outcomes/rows.py"
	members, err := os.ReadFile(python)
	if err != nil {
		t.Fatal(err)
	}

	row := huma.SchemaFromType(huma.NewMapRegistry("#/", huma.DefaultSchemaNamer), reflect.TypeFor[api.OutcomeRow]())
	for _, c := range loop.OutcomeColumns {
		if (c.Set != nil) != (row.Properties[c.Name] != nil) {
			t.Errorf("column %s: rows may say it: %v, api.OutcomeRow has it: %v", c.Name, c.Set != nil, row.Properties[c.Name] != nil)
		}
		if c.Set != nil && !strings.Contains(string(members), "\n    "+c.Name+": ") {
			t.Errorf("column %s: rows may say it, but the class Outcome in %s has no such member", c.Name, python)
		}
	}
}

// TestOpenAPI: the operation is described, though it is not one of huma's typed
// ones, and every reference in it leads somewhere.
func TestOpenAPI(t *testing.T) {
	server, _ := serve(t, newWorld(), Options{})
	answer, err := http.Get(server.URL + "/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()

	var doc struct {
		Paths map[string]map[string]struct {
			Parameters  []struct{ Name string }
			RequestBody struct{ Content map[string]any }
			Responses   map[string]any
		}
		Components struct{ Schemas map[string]any }
	}

	text := json.NewDecoder(answer.Body)
	if err := text.Decode(&doc); err != nil {
		t.Fatal(err)
	}
	op, ok := doc.Paths["/v1/outcomes"]["post"]
	if !ok || len(op.Parameters) != 12 || len(op.RequestBody.Content) != 5 || len(op.Responses) != 8 {
		t.Fatalf("got %+v", op)
	}

	for _, r := range op.Responses {
		encoded, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		_, reference, _ := strings.Cut(string(encoded), "#/components/schemas/")
		name, _, _ := strings.Cut(reference, `"`)
		if doc.Components.Schemas[name] == nil {
			t.Errorf("there is no schema %q", name)
		}
	}
}
