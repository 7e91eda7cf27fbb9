package reuse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"hone/api"
	"hone/gpuworker/program/child"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project"
)

// Cache decides which stored samples a run may use: those whose inputs are unchanged, if a sampleCheck reproduces them.
// If the generator is not deterministic, the key inputs takes the place of the check.
type Cache struct {
	// IsCorrection is set if the project has changed only how results are read, and so keeps its samples.
	IsCorrection bool

	project *project.Project
	inputs  *project.GeneratorInputs
	check   sampleCheck
	notef   func(format string, args ...any)
	// continues is set if an earlier run began the campaigns.
	continues bool
	// getsLines is set if the command has {lines=FILE}, so that a sample depends on its position.
	getsLines bool
	// settings has the digests of the inputs other than inputs.files, by a name for the user.
	settings map[string]string
	// findings has the result of each store's check, by its ID.
	findings map[string]finding

	// store is nil unless choose has succeeded.
	store *sampleStore
}

// NewCache returns a cache that has chosen no store yet.
func NewCache(p *project.Project, client *api.Client, notef func(format string, args ...any)) *Cache {
	return &Cache{project: p, check: sampleCheck{client: client}, notef: notef}
}

// Open reads the inputs of a version of the generator.
func (u *Cache) Open(s *project.Sources, generator Generator, version string, continues bool) (err error) {
	u.check.generator = generator
	u.continues = continues
	u.getsLines = u.project.GetsLines()
	u.findings = map[string]finding{}

	u.settings, err = u.project.DeclaredInputs()
	if err != nil {
		return err
	}
	u.settings["the command of the generator or the setup"] = project.DigestOfValues(u.project.Generator, u.project.Setup)
	u.settings["the generator's version"] = project.DigestOfValues(version)
	u.settings["the factors of the space"] = digestOfFactors(&u.project.Space)

	u.inputs, err = project.OpenInputs(s)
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
	return project.DigestOfValues(values...)
}

// changedInput names an input that differs from those of a store, or returns "".
func (u *Cache) changedInput(store *sampleStore) string {
	return cmp.Or(u.inputs.FirstEdited(store.Files), project.FirstChanged(u.settings, store.Settings))
}

// verify checks a store's samples, once in a run. It deletes them if the generator has changed.
func (u *Cache) verify(ctx context.Context, store *sampleStore) finding {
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

	seeksCallFiles := store.KeepsCallFiles || u.project.KeepsCallFiles()
	found, err := u.check.run(child.WithCallFiles(ctx, seeksCallFiles), chosen, samples)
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

// IsOutdated reports whether the generator may no longer make the samples of a store. AfterSetup says that the setup
// has just run, and may have rewritten any data.
func (u *Cache) IsOutdated(ctx context.Context, id string, afterSetup bool) bool {
	store := readStore(id)
	if store == nil {
		return false
	}
	hasEditedData := !afterSetup && u.inputs.FirstEditedData(store.Files) != ""
	return hasEditedData || u.verify(ctx, store) == generatorChanged
}

// Choose sets the run's store, and says whether its samples are reused. own is the store of the campaigns that the run
// continues, or "".
func (u *Cache) Choose(ctx context.Context, own string) error {
	found := unknown
	stores := lists.Filter(readStores(), func(s *sampleStore) bool { return !s.OnlyDigests })
	store, isUnchanged := lists.First(stores, func(s *sampleStore) bool { return u.changedInput(s) == "" })
	if isUnchanged {
		found = u.verify(ctx, store)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}

	keepsCallFiles := u.project.KeepsCallFiles()
	switch {
	case isUnchanged && store.id != own && store.KeepsCallFiles != keepsCallFiles && u.check.hasSeenCallFiles:
		u.notef("The samples are generated again, because only those for format: files have the other files of their calls.")
		store = newStore()
	case found == reproduced:
		store.isReusable = true
		u.notef("The checked samples have the same bytes, so the stored samples are reused where they fit.")
	case found == notDeterministic && u.project.Inputs != nil:
		store.isReusable = true
		u.notef("The generator is not deterministic, so only its files and the key inputs were checked. " +
			"They are unchanged, and the stored samples are reused where they fit.")
	case found == notDeterministic && u.IsCorrection:
		store.isReusable = true
		u.notef("The generator is not deterministic, so only its files were checked. They are unchanged, " +
			"and the samples from before the correction are reused.")
	case found == notDeterministic && store.id == own:
		store.isResumed = true
		u.notef("The generator is not deterministic, so only its files were checked. They are unchanged, " +
			"and the campaigns keep the samples that were generated for them.")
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

	if store.id != own {
		store.KeepsCallFiles = keepsCallFiles
	}
	store.Files = u.inputs.Files
	store.Settings = u.settings
	store.NotDeterministic = found == notDeterministic
	store.maxAttempts = u.project.BaseCampaign.MaxAttempts
	store.loadContents(u.project)
	u.store = store
	return store.save()
}

// Close deletes the store if an input has changed during the run: it may then hold samples of both versions.
func (u *Cache) Close() {
	if u.store == nil {
		return
	}

	if u.store.isDistrusted.Load() {
		_ = os.RemoveAll(u.store.dir())
	}

	edited, _ := u.inputs.Close()             // without its record, the next run may generate again
	declared, _ := u.project.DeclaredInputs() // a missing file is a change
	if name := cmp.Or(edited, project.FirstChanged(declared, u.settings)); name != "" {
		u.notef("%s changed during the run, so the samples are not kept for reuse. If the run writes that file, "+
			"list it under ignore in hone.yaml.", humanize.Printable(name))
		_ = os.RemoveAll(u.store.dir())
	}
}

// StoreID identifies the run's samples. It is "" if they are not stored.
func (u *Cache) StoreID() string {
	if u.store == nil {
		return ""
	}
	return u.store.id
}

// IsActive reports whether the run takes samples of earlier ones.
func (u *Cache) IsActive() bool { return u.store != nil && u.store.isReusable }

// ChooseDigests sets a store that keeps no samples, and serves only checks: the given one, or a new one.
func (u *Cache) ChooseDigests(id string) error {
	u.store = cmp.Or(readStore(id), newStore())
	u.store.OnlyDigests = true
	u.store.Files = u.inputs.Files
	u.store.NotDeterministic = u.store.NotDeterministic || u.findings[u.store.id] == notDeterministic
	return u.store.save()
}

// HasChanged reports whether a check has found that the generator no longer makes the samples of a store.
func (u *Cache) HasChanged(id string) bool { return u.findings[id] == generatorChanged }

// HasStore reports whether a store exists, and has samples.
func HasStore(id string) bool { return readStore(id) != nil }

// Counts returns the number of samples that were taken from the store, and of those that checks have generated.
func (u *Cache) Counts() (reused uint64, checked int) {
	if u.store != nil {
		reused = u.store.reused.Load()
	}
	return reused, u.check.generated
}

// DropDeletedSamples empties all stores if the server has deleted any samples since the last call. A store does not
// know which of its files became those samples, and an erased sample must not survive in it.
func (u *Cache) DropDeletedSamples(ctx context.Context, server string) error {
	if !project.Exists(Dir) {
		return nil
	}

	deletions, err := u.check.client.Deletions(ctx)
	seen := map[string]int{}
	if err := errors.Join(err, u.project.ReadState(deletionsFile, &seen)); err != nil {
		return err
	}

	count := lists.Count(deletions, func(d api.Deletion) bool { return d.Kind != "rows" && d.Kind != "seal" })
	if earlier, known := seen[server]; known && earlier != count {
		u.notef("The server has deleted samples, so the copies that were kept for reuse are deleted too.")
		err = os.RemoveAll(Dir)
	}
	seen[server] = count
	return errors.Join(err, os.MkdirAll(Dir, 0o755), project.WriteState(deletionsFile, seen))
}
