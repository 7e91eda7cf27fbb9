package lake

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"hone/dataset/lake/laketest"
)

// bucketSettings is a store that answers only the questions about a bucket's settings.
type bucketSettings struct {
	versioning, rule   string
	status             int
	isGoogle, isLocked bool
}

func (s bucketSettings) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.isGoogle {
		w.Header().Set("X-GUploader-UploadID", "1")
	}
	switch query := r.URL.Query(); {
	case query.Has("versioning"):
		w.WriteHeader(cmp.Or(s.status, http.StatusOK))
		fmt.Fprintf(w, "<VersioningConfiguration><Status>%s</Status></VersioningConfiguration>", s.versioning)
	case query.Has("lifecycle") && s.rule != "":
		fmt.Fprintf(w, "<LifecycleConfiguration><Rule>%s</Rule></LifecycleConfiguration>", s.rule)
	case query.Has("object-lock") && s.isLocked:
		fmt.Fprint(w, "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

func TestABucketKeepsDeletedObjectsUnlessItsSettingsRuleThatOutC35(t *testing.T) {
	const rule = `<Status>Enabled</Status><Filter><Prefix>hone/</Prefix></Filter>
<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays></NoncurrentVersionExpiration>`
	versionedWith := func(old, replacement string) bucketSettings {
		return bucketSettings{versioning: "Enabled", rule: strings.Replace(rule, old, replacement, 1)}
	}
	const (
		never      = "never"
		cannotTell = "0 days"
	)

	for name, c := range map[string]struct {
		store bucketSettings
		want  string
	}{
		"never versioned":            {bucketSettings{}, never},
		"a store without versioning": {bucketSettings{status: http.StatusNotImplemented}, never},
		"no permission to ask":       {bucketSettings{status: http.StatusForbidden}, cannotTell},
		"versioned":                  {bucketSettings{versioning: "Enabled"}, cannotTell},
		"suspended":                  {bucketSettings{versioning: "Suspended"}, cannotTell},
		"soft deletion":              {bucketSettings{isGoogle: true}, "90 days"},
		"soft deletion and versions": {bucketSettings{isGoogle: true, versioning: "Enabled", rule: rule}, cannotTell},
		"a rule":                     {bucketSettings{versioning: "Suspended", rule: rule}, "8 days"},
		"a rule under Object Lock":   {bucketSettings{versioning: "Enabled", rule: rule, isLocked: true}, cannotTell},
		"a rule for the bucket":      {versionedWith("hone/", ""), "8 days"},
		"a rule for one folder":      {versionedWith("hone/", "hone/staging/"), cannotTell},
		"a rule for large objects":   {versionedWith("</Filter>", "<ObjectSizeGreaterThan>9</ObjectSizeGreaterThan></Filter>"), cannotTell},
		"a disabled rule":            {versionedWith("Enabled", "Disabled"), cannotTell},
		"a rule that keeps versions": {
			versionedWith("<NoncurrentDays>", "<NewerNoncurrentVersions>1</NewerNoncurrentVersions><NoncurrentDays>"), cannotTell,
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(c.store)
			defer server.Close()
			useStaticCredentials(t)
			t.Setenv("AWS_ENDPOINT_URL", server.URL)

			retention := openNode(t, "s3://bucket/hone").Retention(t.Context())

			got := never
			if retention.Cause != "" {
				got = fmt.Sprint(retention.Days, " days")
			}
			if got != c.want {
				t.Errorf("got %s (%+v), want %s", got, retention, c.want)
			}
		})
	}
}

func TestARealStoreKeepsDeletedObjectsOnceItHasBeenVersionedC35(t *testing.T) {
	bucketURL, _ := laketest.Bucket(t)
	l := openNode(t, bucketURL)
	b := bucketOf(l)

	before := l.Retention(t.Context())
	must(t, b.client.EnableVersioning(t.Context(), b.name))
	must(t, b.client.SuspendVersioning(t.Context(), b.name))
	after := l.Retention(t.Context())

	if before.Cause != "" || !after.Versioned {
		t.Errorf("got %+v before versioning, and %+v after its suspension", before, after)
	}
}
