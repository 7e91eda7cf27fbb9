package ingest

import (
	"bytes"
	"encoding/json"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"hone/loop"
)

// Every outcome column round-trips through NDJSON and through Arrow, so a new column needs no decoder.
func TestEveryColumnInEachFormat(t *testing.T) {
	said := map[string]any{}
	var fields []arrow.Field
	for _, c := range loop.OutcomeColumns {
		if c.Set == nil {
			continue
		}

		kind := arrow.DataType(arrow.BinaryTypes.String)
		switch c.Type {
		case loop.OutcomeTruth:
			kind, said[c.Name] = arrow.FixedWidthTypes.Boolean, true
		case loop.OutcomeNumber, loop.OutcomeExact:
			kind, said[c.Name] = arrow.PrimitiveTypes.Float64, 0.25
		case loop.OutcomeTime:
			said[c.Name] = "1999-12-01"
		default:
			said[c.Name] = "a " + c.Name
		}
		fields = append(fields, field(c.Name, kind))
	}

	said["sample"], said["origin"] = sampleDigest.String(), "synthetic" // these cannot be any text
	row, err := json.Marshal(said)
	if err != nil {
		t.Fatal(err)
	}

	for format, body := range map[string][]byte{"NDJSON": row, "Arrow": stream(t, fields, []string{"[" + string(row) + "]"})} {
		read := decodeNDJSON
		if format == "Arrow" {
			read = decodeArrow
		}

		got, wrong, err := decode(read, body)
		if err != nil || len(wrong.list) > 0 || len(got.outcomes) != 1 {
			t.Fatalf("%s: %+v, %v", format, wrong.list, err)
		}
		if !got.outcomes[0].Unseen { // which is not stored, but decides the source
			t.Errorf("%s: the row is not unseen", format)
		}

		for _, c := range loop.OutcomeColumns {
			if c.Set == nil || c.Get == nil {
				continue
			}
			v := c.Get(&loop.Post{}, &got.outcomes[0])
			if c.Type == loop.OutcomeTime {
				v.Text = time.UnixMicro(int64(v.Number)).UTC().Format(time.DateOnly)
			}
			if !v.Known || said[c.Name] != any(v.Text) && said[c.Name] != any(v.Truth) && said[c.Name] != any(v.Number) {
				t.Errorf("%s, column %s: said %v, and it is %+v", format, c.Name, said[c.Name], v)
			}
		}
	}
}

// A space that has a factor called as a younger column of outcomes is posted to as before there
// was that column.
func TestFactorKeepsItsName(t *testing.T) {
	space := testSpace()
	space.Factors[0].Name = "object"
	for format, read := range map[string]decodeFunc{"NDJSON": decodeNDJSON, "Arrow": decodeArrow} {
		row := `{"example":"a","correct":true,"object":"high"}`
		body := []byte(row)
		if format == "Arrow" {
			body = stream(t, append(common[:2:2], field("object", dictionary)), []string{"[" + row + "]"})
		}

		wrong := &validationErrors{limit: 20}
		b := newBuilder(space, nil, wrong, 10)
		if err := read(bytes.NewReader(body), b); err != nil || len(wrong.list) > 0 {
			t.Fatalf("%s: %+v, %v", format, wrong.list, err)
		}
		if o := b.outcomes[0]; o.Object != "" || o.Scenario[0] != 1 {
			t.Errorf("%s: %+v", format, o)
		}
	}
}
