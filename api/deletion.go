package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"hone/loop"
)

// Delete holds what all requests to delete have in common.
type Delete struct {
	Steer
	DryRun bool   `json:"dry_run,omitempty" doc:"Change nothing, and report what would be deleted. Only a dry run may omit the reason"`
	Expect *int64 `json:"expect,omitempty" doc:"The count that a dry run reported. If the count is different now, nothing is deleted"`
	ID     string `json:"id,omitempty" maxLength:"128" doc:"An idempotency key: a repeated request returns the earlier deletion. Another request with that id is refused"`
}

// DeleteDataset is the body of POST /v1/datasets/NAME/delete.
type DeleteDataset struct {
	Version int `json:"version,omitempty" minimum:"1" doc:"The version to delete. Default: all versions"`
	Delete
}

// DeleteCampaign is the body of POST /v1/campaigns/NAME/delete.
type DeleteCampaign struct {
	OnlyRejected bool `json:"only_rejected,omitempty" doc:"Keep the campaign, and delete only the bytes of the rejected samples that it keeps for review"`
	Delete
}

// DeleteRows is the body of POST /v1/outcomes/delete.
type DeleteRows struct {
	Space string `json:"space" example:"shapes"`
	Table string `json:"table,omitempty" enum:"outcomes,scores,observations,labels" doc:"Delete only from this table. For labels, the only column is example. Default: all tables, if the condition has only the columns example and group, and otherwise outcomes"`
	Where string `json:"where" minLength:"1" example:"example = 'a17'" doc:"A SQL condition on the table's columns. It is not stored"`
	Delete
}

// Erase is the body of POST /v1/samples/erase. It selects samples either by digest, or by a condition.
type Erase struct {
	Digests []loop.Digest `json:"digests,omitempty" maxItems:"10000"`
	Space   string        `json:"space,omitempty" doc:"The space whose table samples the condition refers to"`
	Where   string        `json:"where,omitempty" example:"example LIKE 'patient-17/%'" doc:"A SQL condition that selects digests. It is not stored"`
	Delete
}

// Deletion is the record of a deletion, or the result of a dry run. The deleted bytes stay in the lake until the next
// garbage collection purges them.
type Deletion struct {
	Number int  `json:"number,omitempty" doc:"Deletions are numbered from 1. Omitted in a dry run"`
	DryRun bool `json:"dry_run,omitempty"`
	// Repeated is set if the request had the ID of this earlier deletion, and deleted nothing more.
	Repeated bool      `json:"repeated,omitempty" doc:"The request had the id of this earlier deletion, and found nothing more to delete"`
	Kind     string    `json:"kind" enum:"dataset,campaign,rejected,rows,samples,seal,assets"`
	Name     string    `json:"name,omitempty" doc:"The dataset, campaign or model version; for rows, the space. Deleted assets have the kind samples and the name assets"`
	Author   string    `json:"author,omitempty"`
	Reason   string    `json:"reason,omitempty"`
	At       time.Time `json:"deleted_at,omitzero"`

	Datasets    []string `json:"datasets,omitempty" example:"loop@3" doc:"The deleted dataset versions; for samples, the versions that lose samples"`
	Samples     int64    `json:"samples" doc:"The samples whose bytes are deleted"`
	Bytes       int64    `json:"bytes" doc:"Their size. Bytes that another version shares are not freed"`
	Rows        int64    `json:"rows" doc:"The deleted outcomes, scores, observations and examples of label requests"`
	Labels      int64    `json:"labels,omitempty" doc:"The examples that lose a person's label, with its history"`
	Models      []string `json:"models,omitempty" example:"detector@7" doc:"The model versions that lose rows, or their seal"`
	Trained     []string `json:"trained_models,omitempty" doc:"For an erasure: the model versions that were, or may have been, trained on the samples"`
	Evidence    int      `json:"evidence,omitempty" doc:"The evidence objects that counted those model versions and are deleted too. Their rounds cannot be recomputed"`
	Count       int64    `json:"count" doc:"The sum of dataset versions, samples, rows and labels; see expect"`
	Purged      bool     `json:"purged" doc:"Whether a garbage collection has completed since. The bytes are gone unless in_snapshots or in_bucket is set"`
	Unexamined  string   `json:"unexamined,omitempty" doc:"For an erasure by condition: the samples of the space that it could not examine, and what to do about them"`
	InSnapshots bool     `json:"in_snapshots,omitempty" doc:"In the list of deletions: whether a snapshot in the lake is older than the purge, and so may keep the data"`
	Unfinished  string   `json:"unfinished,omitempty" doc:"Why the deletion or its purge has not finished, and what to do"`

	InBucket      string    `json:"in_bucket,omitempty" doc:"In the list of deletions: why the lake's bucket may still keep the purged data"`
	InBucketUntil time.Time `json:"in_bucket_until,omitzero" doc:"With in_bucket: when that ends at the latest. Omitted if Hone cannot tell"`
}

// DeletionList is the response to GET /v1/deletions.
type DeletionList struct {
	Deletions  []Deletion `json:"deletions" doc:"All deletions, oldest first"`
	Unfinished []Deletion `json:"unfinished,omitempty" doc:"The requests to delete samples or rows that are running or were interrupted. They have deleted nothing"`
}

// Erased lists the samples of a dataset version whose bytes are gone. The manifest still has their rows.
type Erased struct {
	Erasures []Erasure `json:"erasures"`
}

// Erasure is what one deletion erased from a dataset version.
type Erasure struct {
	Deletion int     `json:"deletion" doc:"The number of the deletion"`
	Reason   string  `json:"reason"`
	Rows     []int64 `json:"rows" doc:"Rows of the manifest, counted from 0"`
}

// Rows returns the set of erased manifest rows. e may be nil.
func (e *Erased) Rows() map[int64]bool {
	if e == nil {
		return nil
	}
	rows := map[int64]bool{}
	for _, erasure := range e.Erasures {
		for _, row := range erasure.Rows {
			rows[row] = true
		}
	}
	return rows
}

// withID gives a request an ID, so that the client's retries are recognised.
func (d Delete) withID() Delete {
	d.ID = cmp.Or(d.ID, rand.Text())
	return d
}

// deletionResult selects the result of a deletion that ran as an operation, for postLong.
func deletionResult(r OperationResult) *Deletion { return r.Deleted }

// DeleteDataset deletes one or all versions of a dataset.
func (c *Client) DeleteDataset(ctx context.Context, name string, d DeleteDataset) (Deletion, error) {
	d.Delete = d.withID()
	return postLong(ctx, c, v1Path("datasets", name, "delete"), d, deletionResult)
}

// DeleteCampaign deletes a finished campaign with its samples and datasets.
func (c *Client) DeleteCampaign(ctx context.Context, name string, d DeleteCampaign) (Deletion, error) {
	d.Delete = d.withID()
	return postLong(ctx, c, campaignPath(name, "delete"), d, deletionResult)
}

// DeleteRows deletes the outcomes, scores, observations or labels that match a condition.
func (c *Client) DeleteRows(ctx context.Context, d DeleteRows) (Deletion, error) {
	d.Delete = d.withID()
	return postLong(ctx, c, "/v1/outcomes/delete", d, deletionResult)
}

// Erase erases samples from every dataset version, with the outcomes and scores that name them.
func (c *Client) Erase(ctx context.Context, e Erase) (Deletion, error) {
	e.Delete = e.withID()
	return postLong(ctx, c, "/v1/samples/erase", e, deletionResult)
}

// UnsealModel takes back the seal of a model version that no round has used.
func (c *Client) UnsealModel(ctx context.Context, line, version string, d Delete) (Deletion, error) {
	return postJSON[Deletion](ctx, c, v1Path("models", line, version, "unseal"), d.withID())
}

// Deletions lists all deletions, oldest first.
func (c *Client) Deletions(ctx context.Context) ([]Deletion, error) {
	list, err := c.DeletionList(ctx)
	return list.Deletions, err
}

// DeletionList is like Deletions, but also returns the requests that have not finished.
func (c *Client) DeletionList(ctx context.Context) (DeletionList, error) {
	return get[DeletionList](ctx, c, "/v1/deletions", nil)
}

// ErasedFingerprints identifies the imported examples that were erased, other than protected ones.
func (c *Client) ErasedFingerprints(ctx context.Context) ([]Fingerprint, error) {
	list, err := get[FingerprintList](ctx, c, "/v1/deletions/fingerprints", nil)
	return list.Fingerprints, err
}
