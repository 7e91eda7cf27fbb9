package lake

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"

	"hone/api"
)

const (
	// maxSoftDeletionDays is the longest soft deletion of Google Cloud Storage. Its S3 interface does not show the policy.
	maxSoftDeletionDays = 90
	// retentionTimeout bounds the questions about a bucket's settings.
	retentionTimeout = 10 * time.Second
)

// Retention says how long the store keeps a deleted object (C35).
func (l *Lake) Retention(ctx context.Context) api.BucketRetention { return l.store.retention(ctx) }

// retention assumes that the bucket keeps deleted objects unless its answers rule that out.
func (b *bucket) retention(ctx context.Context) api.BucketRetention {
	ctx, cancel := context.WithTimeout(ctx, retentionTimeout)
	defer cancel()

	versioning, err := b.client.GetBucketVersioning(ctx, b.name)
	isGoogle := b.google || b.answeredAsGoogle.Load()
	switch {
	case err != nil && minio.ToErrorResponse(err).StatusCode != http.StatusNotImplemented:
		return api.BucketRetention{Cause: "the bucket does not say whether it is versioned (allow s3:GetBucketVersioning)"}
	case versioning.Enabled(), versioning.Suspended(): // a suspended bucket keeps the versions from before
		r := api.BucketRetention{Cause: "the bucket is or was versioned (see docs/operations.md)", Versioned: true}
		if !isGoogle { // its lifecycle rules have another form
			r.Days = b.lifecycleDays(ctx)
		}
		return r
	case isGoogle:
		const cause = "Google Cloud Storage has soft deletion, for 7 days by default"
		return api.BucketRetention{Cause: cause, Days: maxSoftDeletionDays}
	}
	return api.BucketRetention{}
}

// lifecycleDays returns after how many days a lifecycle rule removes every old version in the lake, or 0.
func (b *bucket) lifecycleDays(ctx context.Context) (days int) {
	configuration, err := b.client.GetBucketLifecycle(ctx, b.name)
	if err != nil {
		return 0
	}
	// Object Lock overrides the rules. A bucket without it answers with 404.
	lock, _, _, _, err := b.client.GetObjectLockConfig(ctx, b.name)
	status := minio.ToErrorResponse(err).StatusCode
	if lock != "" || (err != nil && status != http.StatusNotFound && status != http.StatusNotImplemented) {
		return 0
	}

	for _, rule := range configuration.Rules {
		filter := rule.RuleFilter
		hasPrefix := strings.HasPrefix(b.prefix, cmp.Or(filter.Prefix, rule.Prefix))
		filter.Prefix = ""
		expiration := rule.NoncurrentVersionExpiration
		removesAll := hasPrefix && filter.IsNull() && expiration.NewerNoncurrentVersions == 0
		if rule.Status == "Enabled" && removesAll && expiration.NoncurrentDays > 0 {
			ruleDays := int(expiration.NoncurrentDays) + 1 // S3 rounds up to the next midnight
			days = min(cmp.Or(days, ruleDays), ruleDays)
		}
	}
	return days
}

// googleDetector notes a response that has the header by which Google Cloud Storage identifies its requests.
type googleDetector struct {
	http.RoundTripper
	isGoogle *atomic.Bool
}

func (d googleDetector) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := d.RoundTripper.RoundTrip(request)
	if err == nil && response.Header.Get("X-Guploader-Uploadid") != "" {
		d.isGoogle.Store(true)
	}
	return response, err
}
