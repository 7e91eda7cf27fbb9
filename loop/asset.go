package loop

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"hone/internal/invalid"
	"hone/loop/space"
)

// AssetKinds are the kinds of asset.
var AssetKinds = []string{"model", "environment", "image", "font", "audio", "text", "checkpoint", "file"}

// Limits of an asset.
const (
	MaxAssetBytes     = 32 << 30
	MaxAssetFiles     = 1_000
	MaxAssetThumbnail = 64 << 10
	// MaxAssetText bounds the total size of an asset's tags, attributes, source, licence and attribution.
	MaxAssetText = 16 << 10
	// MaxWithdrawnAssets bounds the assets of one withdrawal.
	MaxWithdrawnAssets = 10_000
)

// Asset is an input of generators, such as a 3D model or a document. Its content is its file or, if it has several,
// a tar of them. If an import reuses a name, queries return the new asset instead of the earlier one.
type Asset struct {
	Name   string `json:"name" example:"bottles/green"`
	Digest Digest `json:"digest" doc:"The SHA-256 of the content"`
	Bytes  int64  `json:"bytes" doc:"The size of the content"`
	Kind   string `json:"kind" example:"model"`
	Format string `json:"format,omitempty" example:"glb"`
	// File is the path of the file that generators open, and Files the number of files.
	File        string            `json:"file" example:"green.glb"`
	Files       int               `json:"files"`
	Tags        []string          `json:"tags,omitempty"`
	Attributes  map[string]string `json:"attributes,omitempty"`
	Source      string            `json:"source,omitempty" doc:"Where it came from, such as a URL"`
	License     string            `json:"license,omitempty" doc:"An SPDX expression" example:"CC-BY-4.0"`
	Attribution string            `json:"attribution,omitempty"`
	// Fingerprint is the encoded fingerprint of an image or a text, for finding near duplicates.
	Fingerprint []byte `json:"fingerprint,omitempty"`
}

// StoredAsset is one line of an import's list: an asset, and where its content and thumbnail lie in a pack.
type StoredAsset struct {
	Asset
	Content   Address `json:"content"`
	Thumbnail Address `json:"thumbnail,omitzero"`
	// PrivateTo is [AssetImport.PrivateTo] of its import.
	PrivateTo string `json:"-"`
}

// ListedAsset is one line of a space's [AssetList]. It has what a worker needs; licences stay in the catalogue,
// where they can be corrected.
type ListedAsset struct {
	Slot   int    `json:"slot"`
	Factor string `json:"factor"`
	Asset
}

// LocalAsset is an asset as a generator receives it.
type LocalAsset struct {
	Name   string `json:"name"`
	Digest Digest `json:"digest"`
	// Path is the absolute path of the asset's main file. Relative references in that file resolve to the asset's other
	// files. All files are read-only, and exist until the unit ends.
	Path       string            `json:"path"`
	Attributes map[string]string `json:"attributes"`
}

// AssetChange adds assets to the catalogue, or withdraws some. Exactly one field is set.
type AssetChange struct {
	Import     *AssetImport     `json:"import,omitempty"`
	Withdrawal *AssetWithdrawal `json:"withdrawal,omitempty"`
}

// AssetImport is a batch of assets: a list of [StoredAsset] lines, and the pack that they refer to.
type AssetImport struct {
	List Object `json:"list"`
	Pack Object `json:"pack"`
	// Owner is that of the importer's token. Visibility is PrivateAssets, PublicAssets, or "" if the import states none.
	Owner      string `json:"owner,omitempty"`
	Visibility string `json:"visibility,omitempty"`
}

// The visibilities of assets (C39). The public assets, and the private assets of each owner, have names of their own.
const (
	PrivateAssets = "private"
	PublicAssets  = "public"
)

// EffectiveVisibility returns the visibility of the import's assets. It is "" for the stored imports that have neither
// an owner nor a visibility, whose assets every token can read.
func (i *AssetImport) EffectiveVisibility() string {
	if i.Visibility == "" && i.Owner != "" {
		return PrivateAssets
	}
	return i.Visibility
}

// PrivateTo returns the owner to whom the import's assets are private, or "".
func (i *AssetImport) PrivateTo() string {
	if i.EffectiveVisibility() == PrivateAssets {
		return i.Owner
	}
	return ""
}

// AssetWithdrawal ends the use of assets: no new space draws them, and no worker generates a sample with them (C37).
type AssetWithdrawal struct {
	Digests []Digest `json:"digests"`
	// Samples also withdraws the samples that contain them, whenever these are committed.
	Samples bool   `json:"samples,omitempty"`
	Author  string `json:"author,omitempty"`
	Reason  string `json:"reason,omitempty"`
}

// ValidateAssetName checks that a name can also be the name of a level.
func ValidateAssetName(name string) error {
	isReserved := slices.Contains([]string{space.AbsentName, space.UnknownName, space.AnyAsset, space.OtherAssets}, name)
	switch {
	case name == "" || len(name) > 128 || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return invalid.Errorf("name", "%q is not the name of an asset", name).WithRemedy("a line of 1 to 128 bytes")
	case isReserved || strings.HasPrefix(name, "sha256:"):
		return invalid.Errorf("name", "%q is reserved", name).WithRemedy("choose another name")
	}
	return nil
}

// ValidAssetPath reports whether a path names a file inside an asset's directory.
func ValidAssetPath(path string) bool {
	outside := func(part string) bool { return part == "" || part == "." || part == ".." }
	forbidden := func(r rune) bool { return r == '\\' || unicode.IsControl(r) }
	return len(path) <= 1024 && utf8.ValidString(path) &&
		!slices.ContainsFunc(strings.Split(path, "/"), outside) &&
		!strings.ContainsFunc(path, forbidden)
}

// Validate checks everything but the content and the licence's syntax.
func (a *Asset) Validate() error {
	if err := ValidateAssetName(a.Name); err != nil {
		return err
	}

	// Each tag and attribute counts one byte more, so that the limit also bounds the number of empty ones.
	textBytes := len(a.Format) + len(a.Source) + len(a.License) + len(a.Attribution) + len(a.Fingerprint)
	for _, tag := range a.Tags {
		textBytes += len(tag) + 1
	}

	for key, value := range a.Attributes {
		textBytes += len(key) + len(value) + 1
	}

	switch {
	case !slices.Contains(AssetKinds, a.Kind):
		return invalid.Errorf("kind", "%q is not a kind of asset", a.Kind).
			WithRemedy("%s", strings.Join(AssetKinds, ", "))
	case a.Bytes < 1 || a.Bytes > MaxAssetBytes:
		return invalid.Errorf("bytes", "an asset has 1 byte to 32 GiB, not %d bytes", a.Bytes)
	case a.Files < 1 || a.Files > MaxAssetFiles:
		return invalid.Errorf("files", "an asset has 1 to %d files, not %d", MaxAssetFiles, a.Files)
	case !ValidAssetPath(a.File):
		return invalid.Errorf("file", "%q is not a path inside the asset", a.File)
	case textBytes > MaxAssetText:
		return invalid.Errorf("attributes", "the description has %d bytes; at most %d are allowed",
			textBytes, MaxAssetText)
	}
	return nil
}
