package analytics

import (
	"bufio"
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/space"
)

// The same question gets the same rows, whatever the time zone of the machine is.
func TestTimeZone(t *testing.T) {
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	w.addPart(loop.SampleParts, s.Name, w.samples(s, sample("c", loop.Name{Round: 1}, 0, 0, 0, space.Absent))) // committed at 22:13:22
	v := w.run(t.TempDir()).latest(w)
	if _, err := v.Query(t.Context(), "SELECT 1", 2, 0); err != nil { // there is a copy now
		t.Fatal(err)
	}

	program, err := executablePath()
	if err != nil {
		t.Fatal(err)
	}

	for _, zone := range []string{"UTC", "Asia/Tokyo", "America/New_York"} {
		q := request{Path: v.copiesFor(nil).followers[0].path, First: "select", Limit: 1, Limits: v.o.Queries, Text: `SELECT committed_at, committed_at::VARCHAR,
			committed_at::DATE, '2024-07-01 12:00'::TIMESTAMPTZ FROM shapes.samples WHERE committed_at BETWEEN '2023-11-14 22:13' AND '2023-11-14 22:14'`}
		text, err := json.Marshal(q)
		if err != nil {
			t.Fatal(err)
		}

		child := exec.Command(program)
		child.Env = []string{childEnv + "=1", "TZ=" + zone}
		stdin, err := child.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}

		stdout, err := child.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := child.Start(); err != nil {
			t.Fatal(err)
		}
		if _, err := stdin.Write(text); err != nil { // and it stays open: who asks is there
			t.Fatal(err)
		}
		out, _ := bufio.NewReader(stdout).ReadString('\n')
		stdin.Close()
		child.Wait()

		if want := `"rows":[["2023-11-14T22:13:22Z","2023-11-14 22:13:22+00","2023-11-14","2024-07-01T12:00:00Z"]]`; !strings.Contains(out, want) {
			t.Errorf("in %s: %s, want %s", zone, out, want)
		}
	}
}
