package runcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/loop"
)

// stateDir is the folder, within the project, for everything that a run stores.
const stateDir = ".hone"

// entry records the name under which a version of the project's files has run on a server.
type entry struct {
	Name        string `json:"name"`
	Fingerprint string `json:"fingerprint"`
	Server      string `json:"server,omitempty"` // empty for the embedded server
}

// chooseName returns the name of the campaigns for the project's current files, and records it. If the files were
// edited, it pauses the campaigns of the previous run, which the edited generator must not continue.
func (r *run) chooseName(ctx context.Context) (string, error) {
	path := filepath.Join(stateDir, "history.json")
	var history []entry
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &history)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("read %s: %w; delete it to start new campaigns", r.path(path), err)
	}
	var previous, same entry
	for _, e := range history {
		if e.Server == r.remote {
			if previous = e; e.Fingerprint == r.fingerprint {
				same = e
			}
		}
	}
	switch {
	case same.Name != "" && same == previous:
		return same.Name, nil
	case r.resume && previous.Name != "":
		r.warnings = append(r.warnings, "The project was edited after these campaigns began, so the models may differ for that reason too.")
		return previous.Name, nil
	case same.Name == "":
		same = entry{Fingerprint: r.fingerprint, Server: r.remote}
		if same.Name, err = r.freeName(ctx, history); err != nil {
			return "", err
		}
	}
	if previous.Name != "" {
		if err := r.pause(ctx, previous.Name); err != nil {
			return "", err
		}
		r.say("The project has changed, so it runs as %s. The data of %s are kept.", same.Name, previous.Name)
		if err := r.define(ctx); err != nil { // also after an edit was undone: the setup's files must be this version's
			return "", err
		}
	}
	history = append(slices.DeleteFunc(history, func(e entry) bool { return e == same }), same)
	if text, err = json.Marshal(history); err == nil {
		err = os.WriteFile(path+".new", text, 0o644)
	}
	if err != nil {
		return "", err
	}
	return same.Name, os.Rename(path+".new", path)
}

// freeName returns the campaign's name, with a number if this project or anyone else has used it on the server.
func (r *run) freeName(ctx context.Context, history []entry) (string, error) {
	for n, name := 1, r.base.Name; ; n, name = n+1, fmt.Sprintf("%s-%d", r.base.Name, n+1) {
		taken := slices.ContainsFunc(history, func(e entry) bool { return e.Server == r.remote && e.Name == name })
		for _, campaign := range r.campaignsOf(name) {
			_, found, err := r.find(ctx, campaign)
			if err != nil && !deleted(err) {
				return "", err
			}
			taken = taken || found || err != nil
		}
		if !taken {
			return name, nil
		}
	}
}

// pause pauses the running campaigns of a run, for all of its seeds.
func (r *run) pause(ctx context.Context, name string) error {
	for seed, found := 0, true; found; seed++ {
		found = false
		for _, campaign := range r.campaignsOf(seedName(name, seed)) {
			c, exists, err := r.find(ctx, campaign)
			if found = found || exists; exists && c.State == api.CampaignRunning {
				_, err = r.client.PauseCampaign(ctx, campaign, api.Steer{Author: author, Reason: "the project was edited"})
			}
			if err != nil && !deleted(err) && !errors.Is(err, loop.ErrConflict) { // it may just have ended
				return err
			}
		}
	}
	return nil
}
