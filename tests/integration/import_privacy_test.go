package integration

import (
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// honeWith runs a command with a token, and returns all that it prints.
func (g *guarded) honeWith(token string, wantCode int, args ...string) string {
	g.t.Helper()
	command := g.command(token, args...)
	output, _ := command.CombinedOutput()
	if code := command.ProcessState.ExitCode(); code != wantCode {
		g.t.Fatalf("hone %v has the exit code %d, want %d:\n%s", args, code, wantCode, output)
	}
	return string(output)
}

func TestAnOwnersImportIsPrivateUntilItIsSharedC39(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	ann := g.token("ann", api.RoleTuner, "vision")
	bob := g.token("bob", api.RoleTuner, "speech")
	anyTeam := g.token("eve", api.RoleTuner)
	folder := t.TempDir()
	writeProjectFile(t, folder, "a.jpg", texturedJPEG(1, 90))
	putSpace := func(keys string) {
		g.wants(200, ann, "POST /v1/spaces", `{"name":"welds",`+keys+`"factors":[{"name":"a","levels":["x","y"]}]}`)
	}
	importAs := func(token, name string, wantCode int) string {
		t.Helper()
		return g.honeWith(token, wantCode, "import", folder, "--space", "welds", "--name", name)
	}
	putSpace("")
	g.wants(200, bob, "GET /v1/spaces/welds", "")

	requireOutput(t, importAs(bob, "foreign", cmdutil.ExitFailure), "a space of your own")
	requireOutput(t, importAs(anyTeam, "unowned", cmdutil.ExitFailure), "--owner vision")
	requireOutput(t, importAs(ann, "photos", cmdutil.ExitOK), "private to vision")

	putSpace(`"description":"an edit that states no visibility",`)
	g.kill("server")
	g.start("server")
	g.wants(200, ann, "GET /v1/datasets/photos/1/rows", "", `"example":"a`)
	g.wants(404, bob, "GET /v1/datasets/photos/1/rows", "")
	g.wants(404, bob, "GET /v1/spaces/welds", "")

	putSpace(`"visibility":"public",`)
	importAs(ann, "shared", cmdutil.ExitOK)
	g.wants(200, bob, "GET /v1/datasets/photos/1/rows", "", `"example":"a`)
	g.wants(200, bob, "GET /v1/datasets/shared/1/rows", "", `"example":"a`)
}

// Real data that were imported before their space had an owner are public, like those of an earlier release.
func TestPublicRealDataStayPublicAndGetNoFurtherImportsC39(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	ann := g.token("ann", api.RoleTuner, "vision")
	bob := g.token("bob", api.RoleViewer, "speech")
	operator := g.token("root", api.RoleOperator)
	folder := t.TempDir()
	writeProjectFile(t, folder, "a.jpg", texturedJPEG(1, 90))
	g.wants(200, operator, "POST /v1/spaces", `{"name":"welds","factors":[{"name":"a","levels":["x","y"]}]}`)
	g.honeWith(operator, cmdutil.ExitOK, "import", folder, "--space", "welds", "--name", "old")
	g.wants(200, operator, "POST /v1/owners", `{"kind":"space","name":"welds","owner":"vision"}`)

	refusal := g.honeWith(ann, cmdutil.ExitConflict, "import", folder, "--space", "welds", "--name", "new")

	requireOutput(t, refusal, "visibility: public", "visibility: private")
	g.wants(200, bob, "GET /v1/datasets/old/1/rows", "", `"example":"a`)
	if status := g.honeWith(ann, cmdutil.ExitOK, "status"); strings.Count(status, "Every token can read the real data old") != 1 {
		t.Errorf("the status does not name the public data once:\n%s", status)
	}
	if status := g.honeWith(bob, cmdutil.ExitOK, "status"); strings.Contains(status, "real data") {
		t.Errorf("the status shows another team where to look:\n%s", status)
	}
}
