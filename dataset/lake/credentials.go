package lake

import (
	"context"
	"crypto/x509"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"hone/internal/invalid"
)

// credentialsTimeout bounds the retrieval of credentials, which may involve an external program or server.
const credentialsTimeout = 30 * time.Second

// awsSettings are the settings that AWS's own tools would use: from the environment, ~/.aws/config, ~/.aws/credentials,
// and the container or instance role.
type awsSettings struct {
	region      string
	endpoint    string // "" for AWS itself
	addressing  string // "virtual", "path", or "" to choose by endpoint
	rootCAs     *x509.CertPool
	credentials *credentials.Credentials
}

func loadAWSSettings(ctx context.Context) (awsSettings, error) {
	cfg, err := config.LoadDefaultConfig(ctx, config.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) {
		o.ExpiryWindow = 5 * time.Minute
	}))
	if err != nil {
		return awsSettings{}, invalid.Errorf("lake", "cannot load the AWS configuration: %v", err).
			WithRemedy("check AWS_PROFILE, AWS_CA_BUNDLE and ~/.aws/config")
	}

	settings := awsSettings{
		region:      cfg.Region,
		endpoint:    s3Endpoint(ctx, &cfg),
		credentials: credentials.New(awsProvider{cfg.Credentials}),
	}
	settings.addressing, err = addressingStyle(&cfg)
	if err != nil {
		return awsSettings{}, err
	}

	client, ok := cfg.HTTPClient.(interface{ GetTransport() *http.Transport })
	if ok && client.GetTransport().TLSClientConfig != nil {
		settings.rootCAs = client.GetTransport().TLSClientConfig.RootCAs // from AWS_CA_BUNDLE
	}
	return settings, nil
}

// awsProvider adapts the AWS SDK's credentials provider, which caches and refreshes credentials, to the minio
// client.
type awsProvider struct{ provider aws.CredentialsProvider }

// IsExpired always returns true, so that the client asks the provider before each request.
func (p awsProvider) IsExpired() bool { return true }

// Retrieve is [awsProvider.RetrieveWithCredContext].
func (p awsProvider) Retrieve() (credentials.Value, error) { return p.RetrieveWithCredContext(nil) }

func (p awsProvider) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	ctx, cancel := context.WithTimeout(context.Background(), credentialsTimeout)
	defer cancel()

	v, err := p.provider.Retrieve(ctx)
	if err != nil {
		return credentials.Value{}, err
	}

	return credentials.Value{
		AccessKeyID:     v.AccessKeyID,
		SecretAccessKey: v.SecretAccessKey,
		SessionToken:    v.SessionToken,
		Expiration:      v.Expires,
		SignerType:      credentials.SignatureV4,
	}, nil
}
