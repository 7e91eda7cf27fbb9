package lake

import (
	"cmp"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/loop"
)

// objectAddress returns the host and path of the object x. It only signs a URL, and sends no request.
func objectAddress(t *testing.T, bucketName string) string {
	t.Helper()
	b := bucketOf(openNode(t, "s3://"+bucketName))
	signed, err := b.client.PresignedGetObject(t.Context(), b.name, "x", time.Minute, nil)
	must(t, err)
	return signed.Host + signed.Path
}

// Fragments of an AWS configuration file.
const (
	defaultProfile  = "[default]\n"
	generalEndpoint = "endpoint_url = https://general.test\n"
	virtualStyle    = "s3 =\n    max_concurrent_requests = 4\n    addressing_style = virtual\n"
	serviceSection  = `services = mine
[services mine]
sts =
  endpoint_url = https://sts.test
s3 =
  endpoint_url = https://s3.test
`
)

// addressCase is a configuration file, optionally an environment variable, and the address that they give.
type addressCase struct {
	config          string
	variable, value string
	bucketName      string // "bucket" if empty
	want            string
}

func (c addressCase) run(t *testing.T) {
	writeFile(t, filepath.Join(useStaticCredentials(t), "config"), c.config)
	if c.variable != "" {
		t.Setenv(c.variable, c.value)
	}

	got := objectAddress(t, cmp.Or(c.bucketName, "bucket"))

	if got != c.want {
		t.Errorf("got %s, want %s", got, c.want)
	}
}

func TestTheEndpointIsChosenAsByAWSTools(t *testing.T) {
	for name, c := range map[string]addressCase{
		"AWS by default": {
			want: "bucket.s3.eu-west-1.amazonaws.com/x",
		},
		"a dual-stack host only on request": {
			variable: "AWS_USE_DUALSTACK_ENDPOINT",
			value:    "true",
			want:     "bucket.s3.dualstack.eu-west-1.amazonaws.com/x",
		},
		"the profile's endpoint": {
			config: defaultProfile + generalEndpoint,
			want:   "general.test/bucket/x",
		},
		"the service's endpoint": {
			config: defaultProfile + serviceSection,
			want:   "s3.test/bucket/x",
		},
		"the service's endpoint overrides the profile's": {
			config: defaultProfile + generalEndpoint + serviceSection,
			want:   "s3.test/bucket/x",
		},
		"the general variable overrides the service's endpoint": {
			config:   defaultProfile + serviceSection,
			variable: "AWS_ENDPOINT_URL",
			value:    "https://env.test",
			want:     "env.test/bucket/x",
		},
		"the variable for S3 overrides the service's endpoint": {
			config:   defaultProfile + serviceSection,
			variable: "AWS_ENDPOINT_URL_S3",
			value:    "https://env.test",
			want:     "env.test/bucket/x",
		},
		"configured endpoints may be ignored": {
			config: defaultProfile + "ignore_configured_endpoint_urls = true\n" + serviceSection,
			want:   "bucket.s3.eu-west-1.amazonaws.com/x",
		},
	} {
		t.Run(name, c.run)
	}
}

func TestTheAddressingStyleIsChosenAsByAWSTools(t *testing.T) {
	for name, c := range map[string]addressCase{
		"the default profile's style": {
			config: defaultProfile + virtualStyle + generalEndpoint,
			want:   "bucket.general.test/x",
		},
		"a file with CRLF": {
			config: strings.ReplaceAll("[profile default]\n"+generalEndpoint+virtualStyle, "\n", "\r\n"),
			want:   "bucket.general.test/x",
		},
		"the selected profile's style": {
			config:   defaultProfile + "[profile cw]\n" + virtualStyle + serviceSection,
			variable: "AWS_PROFILE",
			value:    "cw",
			want:     "bucket.s3.test/x",
		},
		"another profile's style is ignored": {
			config: defaultProfile + generalEndpoint + "[profile cw]\n" + virtualStyle,
			want:   "general.test/bucket/x",
		},
		"the variable's style": {
			config:   defaultProfile + generalEndpoint,
			variable: addressingVariable,
			value:    "virtual",
			want:     "bucket.general.test/x",
		},
		"the variable overrides the profile": {
			config:   defaultProfile + generalEndpoint + virtualStyle,
			variable: addressingVariable,
			value:    "auto",
			want:     "general.test/bucket/x",
		},
		"path style at AWS": {
			variable: addressingVariable,
			value:    "path",
			want:     "s3.eu-west-1.amazonaws.com/bucket/x",
		},
		"an IP address forces path style": {
			config: defaultProfile + "endpoint_url = http://127.0.0.1:9\n" + virtualStyle,
			want:   "127.0.0.1:9/bucket/x",
		},
		"a name with dots forces path style under TLS": {
			config:     defaultProfile + generalEndpoint + virtualStyle,
			bucketName: "bucket.v2",
			want:       "general.test/bucket.v2/x",
		},
	} {
		t.Run(name, c.run)
	}
}

func TestAnUnknownAddressingStyleIsRejected(t *testing.T) {
	clearAWSSettings(t)
	t.Setenv(addressingVariable, "dns")

	_, err := loadAWSSettings(t.Context())

	rejection, ok := errors.AsType[*loop.Error](err)
	if !ok || rejection.Field != addressingVariable {
		t.Errorf("got %v, want a validation error of %s", err, addressingVariable)
	}
}
