package integration

import (
	"os/exec"
	"testing"

	"hone/api"
	"hone/tests/long"
)

// stuckGenerator describes itself as the example does, and comes to no end of a unit.
const stuckGenerator = `sh -c 'while read -r line; do
	case $line in
	*"\"describe\""*) echo "{\"type\":\"description\",\"protocol\":1,\"version\":\"1\",\"outputs\":[\"image.pgm\",\"label.json\"],\"deterministic\":true}" ;;
	*) exec sleep 3600 ;;
	esac
done'`

// A campaign ends though a worker would need hours for what it has begun: others make that, too.
func TestStragglerRunsSpeculatively(t *testing.T) {
	long.Medium(t)

	t.Parallel()
	c := newCrew(t, patient(t))
	for name, generator := range map[string]string{"stuck": stuckGenerator, "quick": exampleGenerator} {
		c.commands[name] = func() *exec.Cmd {
			return exec.Command(honeBinary(t), "work", "--server", c.server, "--name", name, "--data", c.data(name), "--generator-cmd", "grey="+generator)
		}
	}

	c.start("server", "stuck")
	c.put([]byte(greySpace), []string{eagerPolicy}, []string{`name: grey
space: parts
policy: eager
generator: grey
samples: 200
unit_size: 20
`})

	c.awaitCampaign("grey", "a unit that comes to no end", func(now api.Campaign) bool { return now.InFlight > 0 })
	c.start("quick")
	c.awaitCampaign("grey", "the campaign's end", func(now api.Campaign) bool { return now.State == api.CampaignDone })
	if now := c.look("grey"); now.Committed != 200 || now.Abandoned+now.Rejected != 0 {
		t.Errorf("the campaign ends with %+v", now.Counts)
	}
}
