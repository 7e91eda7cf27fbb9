package lake

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/minio/minio-go/v7"
	"gopkg.in/ini.v1"

	"hone/internal/invalid"
)

// s3Endpoint returns the configured endpoint of S3, "" for AWS itself. As in AWS's SDKs, the
// environment comes before the profile, and in each the setting for S3 before the general one.
func s3Endpoint(ctx context.Context, cfg *aws.Config) string {
	if ignore, _, _ := config.GetIgnoreConfiguredEndpoints(ctx, cfg.ConfigSources); ignore {
		return ""
	}
	env := configSource[config.EnvConfig](cfg)
	profile := configSource[config.SharedConfig](cfg)
	envS3, _, _ := env.GetServiceBaseEndpoint(ctx, "S3")
	profileS3, _, _ := profile.GetServiceBaseEndpoint(ctx, "S3")
	return cmp.Or(envS3, env.BaseEndpoint, profileS3, profile.BaseEndpoint)
}

// configSource returns the source of a configuration that has type T, or an empty one.
func configSource[T any](cfg *aws.Config) (found T) {
	for _, s := range cfg.ConfigSources {
		if found, ok := s.(T); ok {
			return found
		}
	}
	return found
}

// addressingVariable overrides the profile's addressing style, for which AWS's tools have no variable.
const addressingVariable = "AWS_S3_ADDRESSING_STYLE"

// addressingStyle returns "virtual", "path", or "" where the endpoint decides.
func addressingStyle(cfg *aws.Config) (string, error) {
	field := addressingVariable
	style := os.Getenv(addressingVariable)
	if style == "" {
		field = "s3.addressing_style"
		style = profileAddressingStyle(configSource[config.EnvConfig](cfg))
	}

	switch style {
	case "", "auto":
		return "", nil
	case "virtual", "path":
		return style, nil
	}
	return "", invalid.Errorf(field, "%q is not an addressing style", style).WithRemedy("use virtual, path or auto")
}

// profileAddressingStyle reads the setting of the AWS CLI and boto3, which the SDK for Go does not expose.
func profileAddressingStyle(env config.EnvConfig) (style string) {
	file, err := ini.LoadSources(ini.LoadOptions{AllowNestedValues: true, SkipUnrecognizableLines: true},
		cmp.Or(env.SharedConfigFile, config.DefaultSharedConfigFilename()))
	if err != nil {
		return "" // the file is optional, and the SDK has reported what is wrong with it
	}

	profile := cmp.Or(env.SharedConfigProfile, config.DefaultSharedConfigProfile)
	for _, section := range file.Sections() {
		// A section is named [profile NAME]. Only the default profile may omit the first word.
		name := strings.Join(strings.Fields(section.Name()), " ")
		isBareDefault := name == profile && profile == config.DefaultSharedConfigProfile
		if name != "profile "+profile && !isBareDefault {
			continue
		}

		for _, line := range section.Key("s3").NestedValues() {
			key, value, _ := strings.Cut(line, "=")
			if words := strings.Fields(value); strings.TrimSpace(key) == "addressing_style" && len(words) > 0 {
				style = words[0] // a comment may follow
			}
		}
	}
	return style
}

// bucketLookup says whether the bucket's name goes into the host name or the path. As in AWS's tools, even the style
// "virtual" uses the path if the endpoint is an IP address, or if dots in the name would not match a TLS certificate.
func bucketLookup(style string, endpoint *url.URL, bucket string) minio.BucketLookupType {
	switch {
	case style == "":
		return minio.BucketLookupAuto
	case style == "path", net.ParseIP(endpoint.Hostname()) != nil,
		endpoint.Scheme == "https" && strings.Contains(bucket, "."):
		return minio.BucketLookupPath
	}
	return minio.BucketLookupDNS
}
