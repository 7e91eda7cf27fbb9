package ingest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"hone/api"
	"hone/loop"
	"hone/loop/space"
)

// observe posts observations and returns the status and the answer.
func observe(t *testing.T, server *httptest.Server, contentType, body string, query ...string) (int, string) {
	t.Helper()
	values := url.Values{"space": {"test"}}
	for i := 0; i < len(query); i += 2 {
		values.Set(query[i], query[i+1])
	}

	answer, err := http.Post(server.URL+ObservationsPath+"?"+values.Encode(), contentType, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()

	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(text)
}

// Rows, joint counts and counts by factor say the same things in NDJSON and in Arrow.
func TestObservationsInEachForm(t *testing.T) {
	const u, a = space.Unknown, space.Absent
	type seen struct {
		group     string
		codes     []loop.Code
		count     int64
		newValues string
	}
	rows := []struct {
		row  string
		want seen
	}{
		{`{"light":"low","glove":"no","count":1}`, seen{codes: []loop.Code{0, u, u, 1, a, a}, count: 1}},
		{`{"light":"low","pose":"left","count":812}`, seen{codes: []loop.Code{0, 0, u, u, u, u}, count: 812}},
		{`{"example":"f1","light":"fog","size":99,"count":1}`, seen{group: "f1", codes: []loop.Code{u, u, u, u, u, u}, count: 1, newValues: `{"light":"fog","size":"99"}`}},
		{`{"factor":"light","level":"high","count":7}`, seen{codes: []loop.Code{1, u, u, u, u, u}, count: 7}},
		{`{"factor":"light","level":"absent","count":0}`, seen{codes: []loop.Code{u, u, u, u, u, u}}},
		{`{"factor":"pose","level":"unknown","count":7}`, seen{codes: []loop.Code{u, u, u, u, u, u}, count: 7}},
	}

	text, number := arrow.BinaryTypes.String, arrow.PrimitiveTypes.Float64
	for format, kind := range map[string]string{"NDJSON": api.NDJSON, "Arrow": api.Arrow} {
		w := newWorld()
		server, _ := serve(t, w, Options{})
		var lines []string
		for _, r := range rows {
			lines = append(lines, r.row)
		}

		body := strings.Join(lines, "\n")
		if format == "Arrow" {
			body = string(stream(t, []arrow.Field{field("light", text), field("glove", text), field("pose", text), field("count", number), field("example", text),
				field("size", number), field("factor", text), field("level", text)}, []string{"[" + strings.Join(lines, ",") + "]"}))
		}

		status, answer := observe(t, server, kind, body, "source", "camera", "weight", "10", "from", "2025-01-01", "until", "2025-01-07")
		if status != 200 {
			t.Fatalf("%s: %d %s", format, status, answer)
		}
		if p := w.counted[0]; p.Kind() != loop.ObservationParts || p.Post.Run != "camera" || p.Post.ModelLine != "" {
			t.Errorf("%s: the post is %+v", format, p.Post)
		}

		for i, o := range w.counted[0].Rows {
			want, got := rows[i].want, o.Observed
			if o.Group != want.group || !slices.Equal(o.Scenario, want.codes) || got.Count != want.count || got.NewValues != want.newValues {
				t.Errorf("%s: %s is %+v %+v", format, rows[i].row, o, got)
			}
			if week := time.Duration(got.Until-got.From) * time.Microsecond; got.Weight != 10 || week != 7*24*time.Hour {
				t.Errorf("%s: weight %v, window of %v", format, got.Weight, week)
			}
		}
	}
}

// A source says each window once, unless it gives a key.
func TestObservationsOfOneWindow(t *testing.T) {
	w := newWorld()
	server, _ := serve(t, w, Options{})
	day := []string{"source", "survey", "until", "2025-01-01"}
	for i, c := range []struct {
		body, want string
		query      []string
	}{
		{`{"light":"low","count":5}`, `"accepted":1`, day},
		{`{"light":"low","count":5}`, `"duplicate_of":1`, day},
		{`{"light":"low","count":6}`, `something else for this window`, day},
		{`{"light":"low","count":6}`, `"accepted":1`, append(day[:2:2], "until", "2025-01-02")},
		{`{"light":"low","count":6}`, `"accepted":1`, append(day[2:4:4], "source", "other")},
		{`{"light":"low"}`, `"accepted":1`, nil}, // one thing
		{`{"light":"low"}`, `"accepted":1`, nil}, // and the next
	} {
		if _, answer := observe(t, server, api.NDJSON, c.body, c.query...); !strings.Contains(answer, c.want) {
			t.Errorf("post %d: %s, want %s", i+1, answer, c.want)
		}
	}
}

func TestRefusedObservations(t *testing.T) {
	w := newWorld()
	server, _ := serve(t, w, Options{})
	tomorrow := time.Now().Add(48 * time.Hour).UTC().Format(time.RFC3339)
	for _, c := range []struct {
		body, want string
		query      []string
	}{
		{`{"light":"low","count":-1}`, "-1 is not a count", nil},
		{`{"light":"low","count":1.5}`, "1.5 is not a count", nil},
		{`{"light":"low","count":9}` + "\n" + `{"light":"high","count":null}`, "missing, but other rows have a count", nil},
		{`{"weather":"fog"}`, "a factor of space", nil},
		{`{"factor":"weather","level":"fog"}`, "is not a factor of space", nil},
		{`{"level":"fog"}`, "a level without its factor", nil},
		{`{"light":"low","factor":"light","level":"low"}`, "sets light twice", nil},
		{`{"glove":"no","glove_colour":"red"}`, "is absent where glove=no", nil},
		{`{"light":"low","correct":true}`, "correct", nil},
		{fmt.Sprintf(`{"light":%q}`, strings.Repeat("x", 300)), "300 bytes is too long for a level", nil},
		{`{"factor":"light","level":"low","count":9}` + "\n" + `{"factor":"pose","level":"left","count":8}`, "the counts of light sum to 9, and those of pose to 8", nil},
		{`{"light":"low","observed_at":"lately"}`, "neither a day", nil},
		{fmt.Sprintf(`{"light":"low","observed_at":%q}`, tomorrow), "lies in the future", nil},
		{`{"light":"low"}`, "the window lies in the future", []string{"from", tomorrow, "until", tomorrow}},
		{`{"light":"low"}`, "begins after it ends", []string{"from", "2025-01-02", "until", "2024-01-01"}},
		{`{"light":"low"}`, "neither a day", []string{"until", "yesterday"}},
		{`{"light":"low"}`, "is not a valid weight", []string{"weight", "0"}},
		{`{"light":"low"}`, "there is no such parameter", []string{"model", "net@1"}},
		{``, "the post is empty", nil},
	} {
		status, answer := observe(t, server, api.NDJSON, c.body, c.query...)
		if status != http.StatusUnprocessableEntity || !strings.Contains(answer, c.want) {
			t.Errorf("%s %v: %d %s, want %s", c.body, c.query, status, answer, c.want)
		}
	}

	if len(w.counted) > 0 {
		t.Errorf("%d posts were counted", len(w.counted))
	}
}

// A row may say itself when it was seen. Other rows have the window of the post.
func TestOwnTimesOfRows(t *testing.T) {
	day := func(n int) int64 { return time.Date(2025, 1, n, 0, 0, 0, 0, time.UTC).UnixMicro() }
	eight := time.Date(2025, 1, 2, 8, 0, 0, 0, time.UTC).UnixMicro()
	want := [][2]int64{{eight, eight}, {day(2), day(3)}, {day(5), day(6)}}
	bodies := map[string]string{
		api.NDJSON: `{"light":"low","observed_at":"2025-01-02T09:00:00+01:00"}` + "\n" + `{"light":"low","observed_at":"2025-01-02"}` + "\n" + `{"light":"low"}`,
		api.CSV:    "light,observed_at\nlow,2025-01-02 08:00:00\nlow,2025-01-02\nlow,\n",
		api.Arrow: string(stream(t, []arrow.Field{field("light", arrow.BinaryTypes.String), field("observed_at", &arrow.TimestampType{Unit: arrow.Millisecond})},
			[]string{`[{"light":"low","observed_at":"2025-01-02 08:00:00"}]`})),
	}

	for kind, body := range bodies {
		w := newWorld()
		server, _ := serve(t, w, Options{})
		if status, answer := observe(t, server, kind, body, "from", "2025-01-05", "until", "2025-01-05"); status != 200 {
			t.Errorf("%s: %d %s", kind, status, answer)
			continue
		}

		for i, o := range w.counted[0].Rows {
			if got := [2]int64{o.Observed.From, o.Observed.Until}; got != want[i] {
				t.Errorf("%s, row %d: %v, want %v", kind, i+1, got, want[i])
			}
		}
	}
}

// The observations that are made of outcomes take memory, too.
func TestObservedExamplesTakeMemory(t *testing.T) {
	owed := func(observer string) int64 {
		b := newBuilder(testSpace(), nil, &validationErrors{limit: 1}, 10)
		b.observedBy = observer
		if err := decodeNDJSON(strings.NewReader(`{"example":"a","correct":true}`), b); err != nil || len(b.outcomes) != 1 {
			t.Fatal(b.errs.list, err)
		}
		return b.uncharged
	}
	if more := owed("field") - owed(""); more < rowBytes {
		t.Errorf("%d bytes more are accounted for, and a row takes %d", more, rowBytes)
	}
}

// Outcomes whose examples are a fair sample of deployment are observations, too, in one post. What was
// made is none.
func TestOutcomesThatAreObserved(t *testing.T) {
	w := newWorld()
	server, _ := serve(t, w, Options{})
	const rows = `{"example":"a","group":"clip","scenario":{"light":"low"},"correct":true}` + "\n" + `{"example":"b","scenario":{"light":"high"},"correct":true,"origin":"synthetic"}`
	for i, want := range []int64{2, 0} { // the same again is a duplicate of both
		if r := post(t, server, api.NDJSON, strings.NewReader(rows), "observed_by", "field", "Idempotency-Key", "k"); r.status != 200 || r.posted.Accepted != want {
			t.Errorf("post %d: %+v", i+1, r)
		}
	}

	if len(w.counted) != 2 {
		t.Fatalf("%d posts count, not one of outcomes and one of observations", len(w.counted))
	}
	p := w.counted[1]
	if p.Kind() != loop.ObservationParts || p.Post.Run != "field" || p.Post.ModelLine != "" || len(p.Rows) != 1 || p.Rows[0].Group != "clip" || p.Rows[0].Scenario[0] != 0 {
		t.Errorf("the observations are %+v", p)
	}

	r := post(t, server, api.NDJSON, strings.NewReader(strings.Split(rows, "\n")[1]), "observed_by", "field")
	if r.status != http.StatusOK || !strings.Contains(r.warning, "No row is a real example") || len(w.counted) != 3 {
		t.Errorf("what was made is observed: %+v", r)
	}
}

func TestAFutureTimeWithoutAZoneIsSaidToBeUTC(t *testing.T) {
	server, _ := serve(t, newWorld(), Options{})
	future := time.Now().Add(72 * time.Hour).UTC()
	for layout, lacksZone := range map[string]bool{time.DateOnly: true, time.DateTime: true, time.RFC3339: false} {
		at := future.Format(layout)
		_, ofRow := observe(t, server, api.CSV, "light,observed_at\nlow,"+at+"\n")
		if strings.Contains(ofRow, "is read as UTC") != lacksZone {
			t.Errorf("%s: %s", at, ofRow)
		}
	}

	day := future.Format(time.DateOnly)
	for _, query := range [][]string{{"from", day}, {"until", day}, {"from", day, "until", day}} {
		if _, answer := observe(t, server, api.CSV, "light\nlow\n", query...); !strings.Contains(answer, "is read as UTC") {
			t.Errorf("%v: %s", query, answer)
		}
	}
}

func TestAnUndatedRowAmongDatedOnesGetsAWarning(t *testing.T) {
	server, _ := serve(t, newWorld(), Options{})

	status, answer := observe(t, server, api.CSV, "light,observed_at\nlux,\nlow,2025-01-02\n")

	if status != http.StatusOK || !strings.Contains(answer, "1 of 2 rows have no observed_at") {
		t.Errorf("%d %s", status, answer)
	}
}
