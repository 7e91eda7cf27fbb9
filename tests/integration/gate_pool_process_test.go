package integration

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/lake/laketest"
	"hone/examples/shapes"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// oddGate rejects the images whose checksum is round, which is one in 16. The checksum of a PNG's data ends 13 bytes
// before the file does. If the file $1 exists, the gate passes everything.
const oddGate = `while read -r line; do
	case $line in
	'{"type":"describe"'*) echo '{"type":"description","protocol":1,"version":"1"}' ;;
	*)
		index=${line#*'"index":'} dir=${line#*'"dir":"'} file=${line#*'"image.png":"'} verdict=true
		if [ ! -e "$1" ] && [ $(($(tail -c 13 "${dir%%\"*}/${file%%\"*}" | od -An -tu1 -N1) % 16)) = 0 ]; then verdict='false,"reason":"its checksum is round"'; fi
		echo "{\"type\":\"verdict\",\"index\":${index%%,*},\"accepted\":$verdict}"
		echo '{"type":"done","samples":1}' ;;
	esac
done`

// C29 with real processes over an S3 server: campaigns with a gate that only gate machines have come out exact and
// clean, although one machine passes everything, another is killed, and so is the server.
func TestGatePool(t *testing.T) {
	long.Medium(t)
	bucket, _ := laketest.Bucket(t)
	c := newCrew(t, patient(t))
	script := c.data("odd.sh")
	if err := os.WriteFile(script, []byte(oddGate), 0o600); err != nil {
		t.Fatal(err)
	}
	c.commands["server"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), "serve", "--data", c.data("server"), "--lake", bucket, "--listen", strings.TrimPrefix(c.server, "http://"), "--verbose",
			fmt.Sprint("--no-direct-uploads=", c.up["server"] != nil))
	}
	for name, broken := range map[string]string{"lenient": script, "g1": "none", "g2": "none"} {
		c.commands[name] = func() *exec.Cmd {
			return exec.Command(honeBinary(t), "gate", "work", "--server", c.server, "--lake", bucket, "--name", name, "--data", c.data(name), "--slots", "2",
				"--gate-cmd", fmt.Sprintf("odd=sh '%s' '%s'", script, broken), "--verbose")
		}
	}
	c.worker("worker", 1)
	// Units of 40 are uploaded, and the small units of retries come inline. After its restart the server takes the
	// uploads itself, so the machines must download them from it.
	const document = "{name: %s, space: shapes, policy: eager, generator: shapes, samples: %d, gates: [format, odd], unit_size: 40, max_attempts: 10}"
	machines := func() (standings []string) {
		list, _ := c.client.GateList(c.ctx)
		for _, m := range list.Pool.Machines {
			standings = append(standings, strings.TrimSpace(m.Name+" "+m.Standing))
		}
		return standings
	}
	show := func(name string) api.Campaign {
		now, _ := c.client.Campaign(c.ctx, name)
		return now
	}

	c.start("server", "worker", "lenient")
	c.await("a machine", func() error {
		connected := machines()
		return await.That(len(connected) == 1, connected)
	})
	c.put(shapes.SpaceDocument, []string{eagerPolicy}, []string{fmt.Sprintf(document, "first", 80)})
	c.awaitDataset("first", 1)
	if roundChecksums(t, c, "first") == 0 {
		t.Fatal("the lenient machine passed no faulty sample, so there is nothing to catch")
	}

	c.start("g1", "g2")
	c.await("three machines", func() error {
		connected := machines()
		return await.That(len(connected) == 3, connected)
	})
	c.put(shapes.SpaceDocument, nil, []string{fmt.Sprintf(document, "second", 160)})
	c.await("the hold", func() error {
		connected := machines()
		return await.That(slices.Contains(connected, "lenient held"), connected)
	})
	c.kill("g1", "g2")
	c.put(shapes.SpaceDocument, nil, []string{fmt.Sprintf(document, "third", 240)})
	c.await("the campaign to wait", func() error {
		campaign := show("third")
		return await.That(strings.Contains(campaign.Waiting, `the server has no gate "odd"`), campaign)
	})
	if list, err := c.client.GateList(c.ctx); err != nil || list.Pool.Wanted == 0 || list.Pool.Slots != 0 {
		t.Errorf("no machine is wanted: %+v, %v", list.Pool, err)
	}
	c.start("g1")
	c.await("progress", func() error {
		campaign := show("third")
		return await.That(campaign.Committed > 0, campaign)
	})
	c.kill("server")
	c.start("server", "g2")
	for dataset, samples := range map[string]uint64{"first.revised": 80, "second": 160, "third": 240} {
		name := strings.TrimSuffix(dataset, ".revised")
		c.await(dataset, func() error {
			_, err := c.client.Dataset(c.ctx, dataset, 0)
			return await.That(err == nil && show(name).State == api.CampaignDone, err, show(name))
		})
		if now := show(name); now.Committed != samples || now.Abandoned != 0 {
			t.Errorf("%s ends with %+v", name, now.Counts)
		}
		if n := roundChecksums(t, c, dataset); n != 0 {
			t.Errorf("%s has %d faulty samples", dataset, n)
		}
	}
	c.await("the rows to name only the sound machines", func() error {
		const others = `SELECT campaign, gate, judge FROM (
			SELECT campaign, '' AS gate, judge FROM shapes.samples UNION SELECT campaign, gate, judge FROM shapes.verdicts
		) WHERE judge IS NULL OR judge NOT IN ('g1', 'g2')`
		table, err := c.client.SQL(c.ctx, others, 0)
		return await.That(err == nil && len(table.Rows) == 0, err, table.Rows)
	})

	c.await("the hold to survive the server", func() error {
		connected := machines()
		return await.That(slices.Equal(connected, []string{"g1", "g2", "lenient held"}), connected)
	})
	if out, err := exec.Command(honeBinary(t), "worker", "release", "lenient", "--server", c.server).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c.await("the release", func() error {
		connected := machines()
		return await.That(slices.Contains(connected, "lenient"), connected)
	})
	if err := c.up["g1"].cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := c.up["g1"].wait(c.ctx, t); code != cmdutil.ExitOK {
		t.Errorf("a machine that was asked to stop ended with exit code %d", code)
	}
	out, err := exec.Command(honeBinary(t), "gate", "work", "--server", c.server, "--lake", t.TempDir(), "--data", c.data("astray")).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "belongs to no cluster") {
		t.Errorf("a machine with another lake: %v: %s", err, out)
	}
}

// roundChecksums counts the samples of a dataset's latest version that oddGate rejects.
func roundChecksums(t *testing.T, c *crew, dataset string) (n int) {
	t.Helper()
	latest, err := c.client.Dataset(c.ctx, dataset, 0)
	if err != nil {
		t.Fatal(err)
	}

	var digests []loop.Digest
	for row, err := range c.client.Manifest(c.ctx, dataset, latest.Version) {
		if err != nil {
			t.Fatal(err)
		}
		digests = append(digests, row.Digest)
	}

	for sample, err := range c.client.Samples(c.ctx, digests) {
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(sample.Members, func(m loop.Member) bool { return m.Ext == "image.png" && m.Bytes[len(m.Bytes)-13]%16 == 0 }) {
			n++
		}
	}
	return n
}
