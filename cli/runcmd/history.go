package runcmd

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/google/renameio/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/loop"
)

// stateDir is the folder, within the project, for everything that a run stores.
const stateDir = ".hone"

// historyFile lists the entries, the most recently run one last.
const historyFile = stateDir + "/history.json"

// historyEntry records the name under which a version of the project's sources has run on a server.
type historyEntry struct {
	Name        string `json:"name"`
	Fingerprint string `json:"fingerprint"`
	Server      string `json:"server,omitempty"` // empty for the embedded server
	// Suffix makes the generator's name unique on a shared server, where other projects' workers may have the same name.
	Suffix string `json:"suffix"`
	// Mixed is set once other sources have continued the campaigns.
	Mixed bool `json:"mixed,omitempty"`
}

// chooseEntry finds or adds the entry for the project's sources. If they were edited, it pauses the campaigns of the
// previous run, which the edited generator must not continue.
func (r *run) chooseEntry(ctx context.Context) error {
	text, err := os.ReadFile(historyFile)
	if err == nil {
		err = json.Unmarshal(text, &r.history)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read %s: %w; delete it to start new campaigns", r.path(historyFile), err)
	}
	// Find the last entry for this server, and any entry with the same sources. Without the latter, r.entry has no name.
	var previous historyEntry
	r.entry = historyEntry{Fingerprint: r.sources.fingerprint(), Server: r.remote, Suffix: strings.ToLower(rand.Text()[:6])}
	for _, e := range r.history {
		if e.Server == r.remote {
			if previous = e; e.Fingerprint == r.entry.Fingerprint {
				r.entry = e
			}
		}
	}
	// --resume continues the previous entry whatever the sources are. Otherwise new sources get a new name.
	switch {
	case r.resume && previous.Name != "" && previous != r.entry:
		r.entry = previous
		r.entry.Mixed = true
	case r.entry.Name == "":
		if r.entry.Name, err = r.unusedName(ctx); err != nil {
			return err
		}
	}
	if previous.Name != "" && previous.Name != r.entry.Name {
		if err := r.pause(ctx, previous.Name); err != nil {
			return err
		}
		if !r.hosting {
			r.notef("The project has changed, so it runs as %s. The data of %s are kept.", r.entry.Name, previous.Name)
		}
		if err := r.setUp(ctx); err != nil { // also after an edit was undone: the setup's files must be this version's
			return err
		}
	}
	return r.saveEntry()
}

// saveEntry stores the run's entry as the most recent one.
func (r *run) saveEntry() error {
	r.history = append(slices.DeleteFunc(r.history, func(e historyEntry) bool { return e.Server == r.remote && e.Name == r.entry.Name }), r.entry)
	text, err := json.Marshal(r.history)
	if err != nil {
		return err
	}
	return renameio.WriteFile(historyFile, text, 0o644)
}

// checkSources stops a run whose sources were edited while it ran: the next training job would differ from the last.
func (r *run) checkSources() error {
	switch name := r.sources.edited(); {
	case name == "":
		return nil
	case r.resume:
		r.entry.Mixed = true
		return r.saveEntry()
	default:
		return loop.Conflict("", "%s was edited during the run, so the arms would not be comparable. Undo the edit and repeat the command to continue, "+
			"or only repeat it to start new campaigns; --resume continues despite the edit", r.path(name))
	}
}

// unusedName returns the campaign's name, with a number if this project or anyone else has used it on the server.
func (r *run) unusedName(ctx context.Context) (string, error) {
	for n, name := 1, r.base.Name; ; n, name = n+1, fmt.Sprintf("%s-%d", r.base.Name, n+1) {
		used := slices.ContainsFunc(r.history, func(e historyEntry) bool { return e.Server == r.remote && e.Name == name })
		for _, campaign := range r.campaignsOf(name) {
			_, found, err := r.findCampaign(ctx, campaign)
			if err != nil && !cmdutil.IsGone(err) {
				return "", err
			}
			// An error at this point means that the campaign was deleted, and its name cannot be used again.
			used = used || found || err != nil
		}
		if !used {
			return name, nil
		}
	}
}

// pause pauses the running campaigns of a run, for all of its seeds.
func (r *run) pause(ctx context.Context, name string) error {
	// The number of seeds is not recorded, so go on until a seed has no campaigns.
	for seed, found := 0, true; found; seed++ {
		found = false
		for _, campaign := range r.campaignsOf(seedName(name, seed)) {
			c, exists, err := r.findCampaign(ctx, campaign)
			if found = found || exists; exists && c.State == api.CampaignRunning {
				_, err = r.client.PauseCampaign(ctx, campaign, api.Steer{Author: author, Reason: "the project was edited"})
			}
			if err != nil && !cmdutil.IsGone(err) && !errors.Is(err, loop.ErrConflict) { // it may just have ended
				return err
			}
		}
	}
	return nil
}
