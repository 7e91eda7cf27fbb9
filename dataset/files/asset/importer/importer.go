package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/dataset/files/asset/inspect"
	"hone/dataset/files/asset/source"
	"hone/dataset/media/quality/fingerprint"
	"hone/internal/license"
	"hone/internal/lists"
	"hone/loop"
)

// Options configure an import.
type Options struct {
	Client     *api.Client
	Downloader *source.Downloader
	// Defaults has the kind, source, licence and attribution of items without their own, and tags and attributes for
	// all. Its Name is a prefix of every name.
	Defaults loop.Asset
	// Allowed, unless empty, lists the licences that assets may have.
	Allowed []string
	// MinExtent and MaxExtent bound the longest side of a model, in metres.
	MinExtent, MaxExtent float64
	// KeepSimilar accepts near duplicates of images and texts.
	KeepSimilar bool
	// Visibility is loop.PrivateAssets, loop.PublicAssets, or "" for the server's default.
	Visibility string
	// DryRun uploads nothing.
	DryRun bool
	// Progress, if set, is called with the number of finished items.
	Progress func(items int)
}

// The gates are the checks that may reject an item: it can be read, its licence is allowed, a model's size is within
// the bounds, and it is no copy of another asset.
const (
	GateOpens     = "opens"
	GateLicense   = "license"
	GateScale     = "scale"
	GateDuplicate = "duplicate"
)

// Rejection is an item that a gate rejected.
type Rejection struct {
	Name   string `json:"name"`
	Gate   string `json:"gate"`
	Reason string `json:"reason"`
}

// Result counts the items of an import.
type Result struct {
	// Imported includes Replaced, the assets that took the place of another with their name.
	Imported  int         `json:"imported"`
	Replaced  int         `json:"replaced"`
	Unchanged int         `json:"unchanged"`
	Bytes     int64       `json:"bytes"`
	Rejected  []Rejection `json:"rejected"`
	// PrivateTo is the owner to whom the imported assets are private.
	PrivateTo string `json:"private_to,omitempty"`
	// Notes name the imported assets that were not decoded in full, and say why.
	Notes []string `json:"notes,omitempty"`
	// Parts holds the paths of the files that belong to models.
	Parts map[string]bool `json:"-"`
}

// importer holds the state of one call to Import.
type importer struct {
	options *Options
	result  Result
	// catalogue holds the assets by name, and nameByDigest their names by content. Both include this import's assets.
	catalogue    map[string]loop.Asset
	nameByDigest map[loop.Digest]string
	withdrawn    map[loop.Digest]bool
	// hasOtherVisibility holds the stored assets that this import can give Options.Visibility.
	hasOtherVisibility map[loop.Digest]bool
	// similar indexes the fingerprints, for finding near duplicates. Its IDs are indices into similarNames.
	similar      fingerprint.Index
	similarNames []string
	// takenNames holds the names of the earlier items of this import.
	takenNames map[string]bool
	batch      batch
}

// chunkSize items are opened concurrently and then checked for duplicates in order. maxDownloads limits the concurrent
// downloads.
const (
	chunkSize    = 64
	maxDownloads = 4
)

// Import imports items. After an error, the result counts what was imported before it.
func Import(ctx context.Context, items []source.Item, o *Options) (Result, error) {
	x := &importer{
		options:      o,
		result:       Result{Rejected: []Rejection{}, Parts: map[string]bool{}},
		catalogue:    map[string]loop.Asset{},
		nameByDigest: map[loop.Digest]string{},
		withdrawn:    map[loop.Digest]bool{},
		takenNames:   map[string]bool{},

		hasOtherVisibility: map[loop.Digest]bool{},
	}
	if err := x.loadCatalogue(ctx); err != nil {
		return x.result, err
	}

	// Models come first, because the files that they refer to must not be imported as separate assets.
	models := lists.Filter(items, func(item source.Item) bool { return inspect.Kind(item.Path) == "model" })
	others := lists.Filter(items, func(item source.Item) bool { return inspect.Kind(item.Path) != "model" })
	done := 0
	for _, group := range [][]source.Item{models, others} {
		for chunk := range slices.Chunk(group, chunkSize) {
			if err := x.importChunk(ctx, chunk); err != nil {
				return x.result, err
			}
			done += len(chunk)
			if o.Progress != nil {
				o.Progress(done)
			}
		}
	}

	err := x.flush(ctx)
	return x.result, err
}

// loadCatalogue reads the server's assets and the digests of withdrawn content.
func (x *importer) loadCatalogue(ctx context.Context) error {
	status, err := x.options.Client.Status(ctx)
	if err != nil {
		return err
	}

	withdrawals, err := x.options.Client.AssetWithdrawals(ctx, 0)
	if err != nil {
		return err
	}

	for _, w := range withdrawals.Withdrawals {
		for _, d := range w.Digests {
			x.withdrawn[d] = true
		}
	}

	caller, err := x.options.Client.Whoami(ctx)
	if err != nil {
		return err
	}

	// The caller's private asset takes the place of a public one with the same name. An operator also sees the private
	// assets of other owners, which are not compared.
	isPrivate := map[string]bool{}
	for a, err := range x.options.Client.Assets(ctx, "NOT withdrawn", 0, status.Sequence) {
		if err != nil {
			return fmt.Errorf("read the catalogue: %w", err)
		}
		isOwn := a.Owner == caller.Owner()
		if a.Visibility == loop.PrivateAssets && !isOwn {
			continue
		}

		wanted := x.options.Visibility
		if wanted != "" && wanted != a.Visibility && (isOwn || a.Visibility == "") {
			x.hasOtherVisibility[a.Digest] = true
		}
		if !isPrivate[a.Name] {
			x.addToCatalogue(&a.Asset)
			isPrivate[a.Name] = a.Visibility == loop.PrivateAssets
		}
	}
	return nil
}

// addToCatalogue indexes an asset by name, content and fingerprint, in place of any asset of the same name.
func (x *importer) addToCatalogue(a *loop.Asset) {
	if old, ok := x.catalogue[a.Name]; ok {
		delete(x.nameByDigest, old.Digest)
	}
	x.catalogue[a.Name] = *a
	x.nameByDigest[a.Digest] = a.Name
	if f, err := fingerprint.Decode(a.Fingerprint); err == nil {
		x.similar.Add(&f, uint64(len(x.similarNames)))
		x.similarNames = append(x.similarNames, a.Name)
	}
}

// importChunk opens items concurrently, and then adds those that are admitted to the batch, in order. It uploads the
// batch whenever that is full.
func (x *importer) importChunk(ctx context.Context, items []source.Item) error {
	opened := make([]*candidate, len(items))
	var group errgroup.Group
	group.SetLimit(min(runtime.GOMAXPROCS(0), 8))
	if items[0].URL != "" {
		group.SetLimit(maxDownloads)
	}

	for i, item := range items {
		// A file found by listing a folder is skipped if a model refers to it. Its entry in opened stays nil.
		if !item.Discovered || !x.result.Parts[item.Path] {
			group.Go(func() error {
				opened[i] = x.open(ctx, item)
				return ctx.Err()
			})
		}
	}

	if err := group.Wait(); err != nil {
		return err
	}

	for _, c := range opened {
		if c == nil {
			continue
		}

		for _, name := range c.references {
			x.result.Parts[name] = true
		}

		if !x.admit(c) {
			c.discard()
			continue
		}

		if !x.batch.fits(c) {
			if err := x.flush(ctx); err != nil {
				return err
			}
		}
		x.batch.add(c)
	}

	return nil
}

// applyDefaults returns the item's declared metadata, completed from Options.Defaults.
func (x *importer) applyDefaults(item *source.Item) loop.Asset {
	declared := &item.Declared
	defaults := &x.options.Defaults
	a := loop.Asset{
		Name:        defaults.Name + declared.Name,
		Kind:        cmp.Or(declared.Kind, defaults.Kind),
		Source:      cmp.Or(declared.Source, defaults.Source),
		License:     cmp.Or(declared.License, defaults.License),
		Attribution: cmp.Or(declared.Attribution, defaults.Attribution),
		Tags:        slices.Compact(slices.Sorted(slices.Values(slices.Concat(declared.Tags, defaults.Tags)))),
		Attributes:  map[string]string{},
	}
	maps.Copy(a.Attributes, defaults.Attributes)
	maps.Copy(a.Attributes, declared.Attributes)
	return a
}

// open downloads and inspects an item, and applies the gates that need no other item. A rejection is recorded in the
// candidate. Calls run concurrently, so it only reads the importer's fields.
func (x *importer) open(ctx context.Context, item source.Item) *candidate {
	c := &candidate{item: item, asset: x.applyDefaults(&item)}
	asset := &c.asset
	if err := cmp.Or(item.Err, loop.ValidateAssetName(asset.Name)); err != nil {
		return c.reject(GateOpens, err)
	}

	var err error
	asset.License, err = license.Normalise(asset.License)
	if err != nil {
		return c.reject(GateLicense, err)
	}
	if len(x.options.Allowed) > 0 && !license.Allowed(asset.License, x.options.Allowed) {
		return c.reject(GateLicense, fmt.Errorf("its licence %s is not among --allow-license", asset.License))
	}

	if item.URL != "" {
		if old, ok := x.alreadyDownloaded(&item, asset); ok {
			c.asset = old
			return c
		}
		if err := x.options.Downloader.Fetch(ctx, &c.item); err != nil {
			return c.reject(GateOpens, err)
		}
	}

	if err := c.read(); err != nil {
		return c.reject(GateOpens, err)
	}

	x.keepUneditedIfKnown(c)
	if c.hasExtent && (c.extent < x.options.MinExtent || c.extent > x.options.MaxExtent) {
		return c.reject(GateScale, fmt.Errorf("it measures %.4g m, not %g to %g (--extent): is its unit the metre?",
			c.extent, x.options.MinExtent, x.options.MaxExtent))
	}
	return c
}

// alreadyDownloaded returns the catalogue's asset of the declared name, and whether it has the item's file and the
// declared metadata. Without a checksum, the same URL is taken to mean the same file. A URL with a query never matches:
// the query may select the file, but is not stored.
func (x *importer) alreadyDownloaded(item *source.Item, declared *loop.Asset) (loop.Asset, bool) {
	old, ok := x.catalogue[declared.Name]
	checksum := item.Declared.Digest
	sameFile := old.Digest == checksum || (checksum.IsZero() && old.Source == item.URL)
	return old, ok && sameFile && metadataMatches(declared, &old) && !x.hasOtherVisibility[old.Digest]
}

// keepUneditedIfKnown drops a model's edits if the server knows its unedited content. Edits rewrite references to other
// files as plain relative paths. Earlier releases stored models without them, and so under another digest. Such a model
// must stay the same asset and, above all, a withdrawn one must stay withdrawn.
func (x *importer) keepUneditedIfKnown(c *candidate) {
	if len(c.edits) == 0 {
		return
	}
	unedited := *c
	unedited.edits = nil
	if unedited.computeDigest() == nil &&
		(x.withdrawn[unedited.asset.Digest] || x.nameByDigest[unedited.asset.Digest] != "") {
		*c = unedited
	}
}

// metadataMatches reports whether the asset a has all the metadata of declared.
func metadataMatches(declared, a *loop.Asset) bool {
	for key, value := range declared.Attributes {
		if a.Attributes[key] != value {
			return false
		}
	}
	return cmp.Or(declared.Kind, a.Kind) == a.Kind && slices.Equal(declared.Tags, a.Tags) &&
		declared.Source == a.Source && declared.License == a.License && declared.Attribution == a.Attribution
}

// admit compares a candidate with the catalogue and the earlier items, and reports whether it must be uploaded.
func (x *importer) admit(c *candidate) bool {
	asset := &c.asset
	old, exists := x.catalogue[asset.Name]
	switch {
	case c.rejected(): // by open
	case x.takenNames[asset.Name]:
		c.reject(GateOpens, errors.New("an earlier item has its name: give each its own in a column name"))
	case x.withdrawn[asset.Digest]:
		c.reject(GateDuplicate, errors.New("its content has been withdrawn"))
	case exists && old.Digest == asset.Digest:
		// The catalogue has this content under this name. It is uploaded again only if its metadata or its
		// visibility changed.
		isSame := metadataMatches(asset, &old) && len(asset.Attributes) == len(old.Attributes) && asset.File == old.File
		if isSame && !x.hasOtherVisibility[old.Digest] {
			x.takenNames[asset.Name] = true
			x.result.Unchanged++
			return false
		}
	case x.nameByDigest[asset.Digest] != "":
		c.reject(GateDuplicate, fmt.Errorf("it is a copy of %s", x.nameByDigest[asset.Digest]))
	case c.fingerprint != nil && !x.options.KeepSimilar:
		if match := x.similar.Search(c.fingerprint); match.Found && x.similarNames[match.ID] != asset.Name {
			c.reject(GateDuplicate,
				fmt.Errorf("it is a near duplicate of %s (--keep-similar accepts it)", x.similarNames[match.ID]))
		}
	}

	if c.rejected() {
		x.result.Rejected = append(x.result.Rejected, Rejection{asset.Name, c.gate, c.reason})
		return false
	}
	if c.note != "" {
		x.result.Notes = append(x.result.Notes, asset.Name+": "+c.note)
	}

	c.replaces = exists
	x.takenNames[asset.Name] = true
	x.addToCatalogue(asset)
	return true
}

// flush uploads the batch, counts it in the result, and starts a new one. A dry run only counts, and keeps the
// downloads, which a later import finds again.
func (x *importer) flush(ctx context.Context) error {
	if len(x.batch.candidates) > 0 && !x.options.DryRun {
		imported, err := x.batch.upload(ctx, x.options.Client, x.options.Visibility)
		if err != nil {
			return err
		}
		x.result.PrivateTo = imported.PrivateTo
	}

	for _, candidate := range x.batch.candidates {
		x.result.Imported++
		if candidate.replaces {
			x.result.Replaced++
		}
		if !x.options.DryRun {
			candidate.discard()
		}
	}

	x.result.Bytes += x.batch.bytes
	x.batch = batch{}
	return nil
}
