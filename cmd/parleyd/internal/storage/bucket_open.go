package storage

import (
	"sync"

	"parley/cmd/internal/bucket"
	"parley/realnet"
)

// openBucket opens a folder in a bucket, with the credentials of the server in data. Without data they are the
// environment's.
func openBucket(data, url string) (*bucket.Bucket, error) {
	at, err := bucket.Parse(url)
	if err != nil {
		return nil, err
	}
	return bucket.Open(at, bucket.CredentialsOf(data)), nil
}

// BucketOpener is ServerConfig.OpenBucket. It keeps the latest bucket, so that the server's jobs share connections.
func BucketOpener(data string) func(url string) (realnet.Bucket, error) {
	var mu sync.Mutex
	var latestURL string
	var latest *bucket.Bucket
	return func(url string) (realnet.Bucket, error) {
		mu.Lock()
		defer mu.Unlock()
		if latest == nil || url != latestURL {
			b, err := openBucket(data, url)
			if err != nil {
				return nil, err
			}
			latest = b
			latestURL = url
		}
		return latest, nil
	}
}
