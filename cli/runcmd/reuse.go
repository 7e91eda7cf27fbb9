package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// errOutdated says that the generator no longer makes the samples of the campaigns that the run was to continue.
var errOutdated = errors.New("the generator has changed since the campaigns began")

// reuse decides which stored samples a run may use: those whose inputs are unchanged, if a sampleCheck reproduces them.
// If the generator is not deterministic, the key inputs takes the place of the check.
type reuse struct {
	project *project
	inputs  *generatorInputs
	check   sampleCheck
	notef   func(format string, args ...any)
	// continues is set if an earlier run began the campaigns.
	continues bool
	// settings has the digests of the inputs other than inputs.files, by a name for the user.
	settings map[string]string
	// findings has the result of each store's check, by its ID.
	findings map[string]finding

	// store is nil unless choose has succeeded.
	store *sampleStore
}

// open reads the inputs of a version of the generator.
func (u *reuse) open(s *sources, version string) (err error) {
	u.settings, err = u.project.declaredInputs()
	if err != nil {
		return err
	}
	u.settings["the command of the generator or the setup"] = digestOfValues(u.project.Generator, u.project.Setup)
	u.settings["the generator's version"] = digestOfValues(version)
	u.settings["the factors of the space"] = digestOfFactors(&u.project.parsedSpace)

	u.inputs, err = openInputs(s)
	return err
}

// digestOfFactors identifies the values that the generator gets for each of a space's scenarios.
func digestOfFactors(s *loop.Space) string {
	values := []any{s.Derived}
	for _, f := range s.Factors {
		if f.Camera != "" {
			continue
		}
		values = append(values, f.Name, f.Kind, f.Scale, f.Integer)
		for _, level := range f.Levels {
			values = append(values, level.Name, level.Low, level.High)
		}
	}
	return digestOfValues(values...)
}

// firstChanged returns a key of digests that is missing or different among the others, or "".
func firstChanged(digests, others map[string]string) string {
	name, _ := lists.First(lists.SortedKeys(digests), func(name string) bool { return digests[name] != others[name] })
	return name
}

// changedInput names an input that differs from those of a store, or returns "".
func (u *reuse) changedInput(store *sampleStore) string {
	return cmp.Or(u.inputs.firstEdited(store.Files), firstChanged(u.settings, store.Settings))
}

// verify checks a store's samples, once in a run. It deletes them if the generator has changed.
func (u *reuse) verify(ctx context.Context, store *sampleStore) finding {
	if found, isChecked := u.findings[store.id]; isChecked {
		return found
	}
	if store.NotDeterministic && (u.project.Inputs != nil || u.continues) {
		return notDeterministic // another check would only cost time or money
	}
	samples := store.samples()
	if len(samples) == 0 {
		return unknown
	}

	chosen, uncovered := chooseChecked(samples)
	coverage := "all their levels"
	if uncovered > 0 {
		coverage = fmt.Sprintf("all but %s of their levels", humanize.Thousands(uncovered))
	}
	u.notef("Checking %d of %s by generating them again, which covers %s.",
		len(chosen), humanize.Count(len(samples), "stored sample"), coverage)

	found, err := u.check.run(ctx, chosen, samples)
	if err != nil && ctx.Err() == nil {
		u.notef("The check failed: %v", err)
	}
	if found == generatorChanged {
		u.notef("The generator now makes other bytes, so the stored samples are not reused.")
		_ = os.RemoveAll(store.dir()) // a store that remains fails its next check
	}
	u.findings[store.id] = found
	return found
}

// isOutdated reports whether the generator may no longer make the samples of a store. afterSetup says that the setup
// has just run, and may have rewritten any data.
func (u *reuse) isOutdated(ctx context.Context, id string, afterSetup bool) bool {
	store := readStore(id)
	if store == nil {
		return false
	}
	hasEditedData := !afterSetup && u.inputs.firstEditedData(store.Files) != ""
	return hasEditedData || u.verify(ctx, store) == generatorChanged
}

// choose sets the run's store, and says whether its samples are reused.
func (u *reuse) choose(ctx context.Context) error {
	stores, hadLegacy := readStores()
	if hadLegacy {
		u.notef("The copies that an earlier release kept for reuse cannot be checked, so new campaigns generate again.")
	}

	found := unknown
	stores = lists.Filter(stores, func(s *sampleStore) bool { return !s.OnlyDigests })
	store, isUnchanged := lists.First(stores, func(s *sampleStore) bool { return u.changedInput(s) == "" })
	if isUnchanged {
		found = u.verify(ctx, store)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}

	switch {
	case found == reproduced:
		store.isReusable = true
		u.notef("The checked samples have the same bytes, so the stored samples are reused where they fit.")
	case found == notDeterministic && u.project.Inputs != nil:
		store.isReusable = true
		u.notef("The generator is not deterministic, so only its files and the key inputs were checked. " +
			"They are unchanged, and the stored samples are reused where they fit.")
	case found == notDeterministic: // the store stays, so that the user can interrupt the run and add the key
		u.notef(`The generator is not deterministic, so stored samples cannot be checked, and are not reused. ` +
			`To reuse them, derive all randomness from the sample's seed, or list what the generator reads outside ` +
			`the project under inputs in hone.yaml ("inputs: []" if nothing).`)
	default:
		if !isUnchanged && len(stores) > 0 {
			message := "The samples are generated again, because they may depend on %s."
			if u.continues {
				message = "The campaigns keep their samples, although %s has changed. " +
					"If the generator reads it, pass --fresh, and list it under inputs in hone.yaml."
			}
			u.notef(message, humanize.Printable(u.changedInput(stores[0])))
		}
		store = newStore()
	}

	store.Files = u.inputs.files
	store.Settings = u.settings
	store.NotDeterministic = found == notDeterministic
	store.maxAttempts = u.project.baseCampaign.MaxAttempts
	u.store = store
	return store.save()
}

// close deletes the store if an input has changed during the run: it may then hold samples of both versions.
func (u *reuse) close() {
	if u.store == nil {
		return
	}

	edited, _ := u.inputs.close()             // without its record, the next run may generate again
	declared, _ := u.project.declaredInputs() // a missing file is a change
	if name := cmp.Or(edited, firstChanged(declared, u.settings)); name != "" {
		u.notef("%s changed during the run, so the samples are not kept for reuse. If the run writes that file, "+
			"list it under ignore in hone.yaml.", humanize.Printable(name))
		_ = os.RemoveAll(u.store.dir())
	}
}

// storeID identifies the run's samples. It is "" if they are not stored.
func (u *reuse) storeID() string {
	if u.store == nil {
		return ""
	}
	return u.store.id
}

// isActive reports whether the run takes samples of earlier ones.
func (u *reuse) isActive() bool { return u.store != nil && u.store.isReusable }

// openStore chooses the run's store. It returns errOutdated if the run needs another entry in the history.
func (r *run) openStore(ctx context.Context, generator *generatorProgram) (err error) {
	if r.fresh {
		err = os.RemoveAll(samplesDir)
	}
	// A campaign that plans by the time or the cost of its samples would plan differently with free ones.
	keepsSamples := r.hosting || (!r.baseCampaign.ByMoney && !r.parsedPolicy.Value.Time)
	if keepsSamples {
		err = cmp.Or(err, os.MkdirAll(samplesDir, 0o755))
	}
	if err := cmp.Or(err, r.dropDeletedSamples(ctx)); err != nil || !keepsSamples {
		return err
	}

	r.reuse = reuse{
		project:   r.project,
		check:     sampleCheck{generator: generator, client: r.client, generated: r.reuse.check.generated},
		notef:     r.notef,
		continues: r.entry.Store != "",
		findings:  map[string]finding{},
	}
	if err := r.reuse.open(r.sources, r.programVersion); err != nil {
		return err
	}
	if r.hosting {
		return cmp.Or(r.openDigestStore(ctx), generator.failure)
	}

	if !r.resume && r.reuse.isOutdated(ctx, r.entry.Store, r.setupRan) {
		r.entry.Outdated = true
		err = errOutdated
	} else {
		err = r.reuse.choose(ctx)
	}

	// No later run continues the campaigns whose samples the generator no longer makes.
	mark := func(e *historyEntry) { e.Outdated = e.Outdated || r.reuse.findings[e.Store] == generatorChanged }
	for i := range r.history {
		mark(&r.history[i])
	}
	mark(&r.entry)
	r.entry.EditedMidway = r.entry.EditedMidway || (r.resume && r.entry.Outdated)
	if readStore(r.entry.Store) == nil {
		r.entry.Store = r.reuse.storeID()
	}
	return cmp.Or(r.saveEntry(), generator.failure, err)
}

// openDigestStore is the part of openStore for hone make. That command keeps no copies of samples, but it continues its
// earlier campaigns, so their samples need the same check.
func (r *run) openDigestStore(ctx context.Context) error {
	u := &r.reuse
	u.continues = true
	if u.isOutdated(ctx, r.entry.DigestStore, r.setupRan) {
		r.entry.Outdated = true
		return cmp.Or(r.saveEntry(), errOutdated)
	}

	u.store = cmp.Or(readStore(r.entry.DigestStore), newStore())
	u.store.OnlyDigests = true
	u.store.Files = u.inputs.files
	u.store.NotDeterministic = u.store.NotDeterministic || u.findings[u.store.id] == notDeterministic
	r.entry.DigestStore = u.store.id
	return cmp.Or(u.store.save(), r.saveEntry())
}

// closeStore ends the use of the store. With --keep, the user may have erased samples; if that check fails, the next
// run repeats it.
func (r *run) closeStore(ctx context.Context) {
	r.reuse.close()

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopGrace)
	defer cancel()
	_ = r.dropDeletedSamples(ctx)
}

// dropDeletedSamples empties all stores if the server has deleted any samples since the last call. A store does not
// know which of its files became those samples, and an erased sample must not survive in it.
func (r *run) dropDeletedSamples(ctx context.Context) error {
	if !exists(samplesDir) {
		return nil
	}

	deletions, err := r.client.Deletions(ctx)
	seen := map[string]int{}
	if err := errors.Join(err, r.readState(deletionsFile, &seen)); err != nil {
		return err
	}

	count := lists.Count(deletions, func(d api.Deletion) bool { return d.Kind != "rows" && d.Kind != "seal" })
	if earlier, known := seen[r.remoteURL]; known && earlier != count {
		r.notef("The server has deleted samples, so the copies that were kept for reuse are deleted too.")
		err = os.RemoveAll(samplesDir)
	}
	seen[r.remoteURL] = count
	return errors.Join(err, os.MkdirAll(samplesDir, 0o755), writeState(deletionsFile, seen))
}
