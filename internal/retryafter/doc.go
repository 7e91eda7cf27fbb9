// Package retryafter reads the HTTP header Retry-After, for the API's client, webhooks and downloads.
package retryafter
