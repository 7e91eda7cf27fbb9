package integration

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/tests/long"
)

// C40, C35, C33: a request is announced, answered by its owner's people, and survives a crash. Each kind of erasure
// removes examples from it, from SQL and from backups.
func TestLabelsOutliveARestartUntilErasedC40(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	operator := g.client.Token
	job := g.token("job", api.RoleTuner, "vision")
	ann := g.token("ann", api.RoleReviewer, "vision")
	stranger := g.token("stranger", api.RoleReviewer, "speech")
	const request, labels = "/v1/spaces/lab/label-requests", "POST /v1/spaces/lab/labels"
	expectSQL := func(query, want string) {
		t.Helper()
		table, err := g.client.SQL(g.ctx, query, 0)
		if got := fmt.Sprint(table.Rows); err != nil || got != want {
			t.Errorf("%s\n%s, %v; want %s", query, got, err, want)
		}
	}

	g.wants(200, job, "POST /v1/spaces", `{"name":"lab","visibility":"public",`+lightFactor+`}`)
	g.wants(200, job, "POST /v1/policies", `{"name":"flat","strategy":"uniform"}`)
	g.wants(200, job, "POST /v1/campaigns", `{"name":"c","space":"lab","policy":"flat","generator":"none","samples":8}`)
	pool := t.TempDir()
	for _, name := range []string{"subject-1", "subject-2", "subject-3"} {
		noError(t, os.WriteFile(filepath.Join(pool, name+".txt"), []byte("the note "+name[len(name)-1:]), 0o600))
	}
	g.output(job, "import", pool, "--space", "lab", "--name", "pool", "--split", "train")

	messages := make(chan string, 16)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		messages <- string(body)
	}))
	defer chat.Close()
	g.wants(200, operator, "POST /v1/webhooks/vision", `{"url":"`+chat.URL+`","owner":"vision","secret":"whsec_hiddenhiddenhiddenhiddenhiddenAA"}`)

	// subject-4 is not imported. subject-2 gets no label, and is named with the extension that the import has dropped.
	g.wants(200, job, "POST "+request, `{"name":"c@1","campaign":"c","round":1,"dataset":"pool","classes":["flu","cold"],
		"examples":["subject-1","subject-2.txt","subject-3","subject-4"]}`)
	select {
	case got := <-messages:
		if !strings.Contains(got, `"label_request":"c@1"`) || strings.Contains(got, "subject-") {
			t.Errorf("the announcement is %s", got)
		}
	case <-g.ctx.Done():
		t.Fatal("nothing is announced")
	}

	const answers = `{"author":"forged","labels":[{"example":"subject-1","class":"flu"},
		{"example":"subject-3","class":"flu"},{"example":"subject-4","none":true}]}`
	g.wants(403, stranger, labels, answers, "may change only what belongs to speech")
	g.wants(200, ann, labels, answers, `"recorded":3`)
	g.wants(200, job, labels, `{"author":"x","overrule":true,"labels":[{"example":"subject-1","class":"cold"}]}`)

	g.kill("server")
	g.start("server")
	stored, err := g.client.RequestLabels(g.ctx, "lab", api.NewLabelRequest{
		LabelQuestion: api.LabelQuestion{Name: "c@1"},
		Examples:      []string{"another"},
	})
	if err != nil || stored.Total != 4 || stored.Open != 1 || stored.Examples[0].Class != "cold" {
		t.Fatalf("after a restart: %+v, %v", stored, err)
	}
	g.wants(200, ann, "GET /labels/lab/c@1", "", "the note 2", `value="flu"`)
	expectSQL(`SELECT example, class, none, author, current FROM labels ORDER BY example, labelled_at`,
		"[[subject-1 flu false ann false] [subject-1 cold false job true] [subject-3 flu false ann true] [subject-4 <nil> true ann true]]")
	expectSQL(`SELECT DISTINCT author, stated_author FROM labels ORDER BY ALL`, "[[ann forged] [job x]]")
	expectSQL(`SELECT r.campaign, r.round, l.class FROM label_requests r JOIN labels l USING (space, example)
		JOIN lab.samples s ON s.campaign = r.dataset AND s.example = r.example WHERE l.current ORDER BY ALL`, "[[c 1 cold] [c 1 flu]]")

	remaining := func(want string) {
		t.Helper()
		expectSQL("SELECT example FROM label_requests UNION SELECT example FROM labels ORDER BY ALL", want)
	}
	g.wants(200, operator, "POST /v1/samples/erase", `{"space":"lab","where":"example LIKE 'subject-2%'","reason":"one"}`, `"rows":1`)
	remaining("[[subject-1] [subject-3] [subject-4]]")
	g.wants(200, job, "GET "+request+"/c@1/examples", "", `"total":3,"open":0,"erased":1`)

	// The second version still has subject-3.
	noError(t, os.Remove(filepath.Join(pool, "subject-1.txt")))
	noError(t, os.Remove(filepath.Join(pool, "subject-2.txt")))
	g.output(job, "import", pool, "--space", "lab", "--name", "pool", "--split", "train")
	g.wants(200, job, "POST /v1/datasets/pool/delete", `{"version":1,"reason":"two"}`, `"labels":1`)
	remaining("[[subject-3] [subject-4]]")
	g.wants(200, job, "POST /v1/datasets/pool/delete", `{"reason":"three"}`)
	remaining("[[subject-4]]")

	g.wants(404, operator, "POST /v1/outcomes/delete", `{"space":"lab","table":"labels","where":"example = 'x'","reason":"four"}`)
	g.wants(422, operator, "POST /v1/outcomes/delete", `{"space":"lab","table":"labels","where":"author = 'ann'","reason":"four"}`)
	deletion := []string{"outcomes", "delete", "--space", "lab", "--table", "labels", "--where", "example LIKE '%-4'"}
	if got := g.output(operator, append(deletion, "--dry-run")...); !strings.Contains(got, "1 that people have given") {
		t.Errorf("the dry run does not name the label:\n%s", got)
	}
	g.output(operator, append(deletion, "--reason", "four", "--yes")...)
	remaining("[]")

	g.output(operator, "lake", "gc")
	noError(t, filepath.WalkDir(filepath.Join(g.data("server"), "lake"), func(path string, _ os.DirEntry, err error) error {
		if content, _ := os.ReadFile(path); strings.Contains(string(unpacked(path, content)), "subject-") { // a directory has no content
			t.Errorf("%s still has an erased name", path)
		}
		return err
	}))
}
