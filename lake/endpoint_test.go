package lake

import (
	"bytes"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hone/loop"
)

// Objects are addressed as by AWS's tools. URLs are only signed here: no request is sent.
func TestEndpointAndAddressing(t *testing.T) {
	const (
		general  = "endpoint_url = https://general.test\n"
		services = "services = mine\n[services mine]\nsts =\n  endpoint_url = https://sts.test\ns3 =\n  endpoint_url = https://s3.test\n"
		virtual  = "s3 =\n    max_concurrent_requests = 4\n    addressing_style = virtual\n"
	)

	for name, c := range map[string]struct{ config, variable, value, bucket, want string }{
		"services":                  {config: "[default]\n" + services, want: "s3.test/bucket/x"},
		"services before general":   {config: "[default]\n" + general + services, want: "s3.test/bucket/x"},
		"general":                   {config: "[default]\n" + general, want: "general.test/bucket/x"},
		"variable before services":  {config: "[default]\n" + services, variable: "AWS_ENDPOINT_URL", value: "https://env.test", want: "env.test/bucket/x"},
		"variable for S3":           {config: "[default]\n" + services, variable: "AWS_ENDPOINT_URL_S3", value: "https://env.test", want: "env.test/bucket/x"},
		"endpoints ignored":         {config: "[default]\nignore_configured_endpoint_urls = true\n" + services, want: "bucket.s3.eu-west-1.amazonaws.com/x"},
		"virtual":                   {config: "[default]\n" + virtual + general, want: "bucket.general.test/x"},
		"virtual with CRLF":         {config: strings.ReplaceAll("[profile default]\n"+general+virtual, "\n", "\r\n"), want: "bucket.general.test/x"},
		"named profile":             {config: "[default]\n[profile cw]\n" + virtual + services, variable: "AWS_PROFILE", value: "cw", want: "bucket.s3.test/x"},
		"another profile's style":   {config: "[default]\n" + general + "[profile cw]\n" + virtual, want: "general.test/bucket/x"},
		"style by variable":         {config: "[default]\n" + general, variable: addressingVariable, value: "virtual", want: "bucket.general.test/x"},
		"variable before the style": {config: "[default]\n" + general + virtual, variable: addressingVariable, value: "auto", want: "general.test/bucket/x"},
		"path at AWS":               {variable: addressingVariable, value: "path", want: "s3.eu-west-1.amazonaws.com/bucket/x"},
		"IP address":                {config: "[default]\nendpoint_url = http://127.0.0.1:9\n" + virtual, want: "127.0.0.1:9/bucket/x"},
		"dots under TLS":            {config: "[default]\n" + general + virtual, bucket: ".v2", want: "general.test/bucket.v2/x"},
	} {
		t.Run(name, func(t *testing.T) {
			write(t, filepath.Join(unknown(t), "config"), c.config)
			t.Setenv("AWS_ACCESS_KEY_ID", "AK")
			t.Setenv("AWS_SECRET_ACCESS_KEY", "SK")
			t.Setenv("AWS_REGION", "eu-west-1") // or the client would ask for it
			if c.variable != "" {
				t.Setenv(c.variable, c.value)
			}

			b := opened(t, "s3://bucket"+c.bucket, t.TempDir(), 0).store.(*bucket)
			if at, err := b.client.PresignedGetObject(t.Context(), b.name, "x", time.Minute, nil); err != nil || at.Host+at.Path != c.want {
				t.Errorf("%v, %v; want %s", at, err, c.want)
			}
		})
	}

	unknown(t)
	t.Setenv(addressingVariable, "dns")
	_, err := loadAWSSettings(t.Context())
	if rejected, ok := errors.AsType[*loop.Error](err); !ok || rejected.Field != addressingVariable {
		t.Errorf("an unknown style: %v", err)
	}
}

// Every upload has exactly one checksum: R2 rejects a second.
func TestOneChecksum(t *testing.T) {
	var uploads atomic.Int32
	store := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("ETag", `"x"`)
		switch {
		case r.URL.Query().Has("uploads"):
			io.WriteString(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
		case r.Method == http.MethodPost:
			io.WriteString(w, "<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>")
		case r.Method == http.MethodPut:
			uploads.Add(1)
			var checksums []string
			for name := range r.Header {
				if name == "Content-Md5" || name == "X-Amz-Trailer" || strings.HasPrefix(name, "X-Amz-Checksum-") {
					checksums = append(checksums, name)
				}
			}
			if len(checksums) != 1 {
				t.Errorf("%s has %v", r.URL, checksums)
			}
		}
	}))
	defer store.Close()

	bundle := filepath.Join(unknown(t), "bundle.pem")
	write(t, bundle, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: store.Certificate().Raw})))
	t.Setenv("AWS_CA_BUNDLE", bundle)
	t.Setenv("AWS_ENDPOINT_URL", store.URL)
	t.Setenv("AWS_ACCESS_KEY_ID", "AK")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "SK")
	defer func(before int64) { maxSinglePut = before }(maxSinglePut)

	maxSinglePut = 5 << 20 // the least that S3 takes
	l := opened(t, "s3://bucket", t.TempDir(), 0)
	put(t, l, Pack, 1, []byte("pack"))
	put(t, l, Pack, 1, bytes.Repeat([]byte{1}, 5<<20+1))
	if uploads.Load() != 3 {
		t.Errorf("%d uploads, want one and two parts", uploads.Load())
	}
}
