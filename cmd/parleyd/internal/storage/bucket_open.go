package storage

import (
	"sync"

	"parley/internal/backup/objstore/bucket"
	"parley/realnet"
)

// openBucket opens a bucket URL with the credentials in the data directory, or those in the environment if data is
// empty.
func openBucket(data, url string) (*bucket.Bucket, error) {
	at, err := bucket.Parse(url)
	if err != nil {
		return nil, err
	}
	return bucket.Open(at, bucket.CredentialsOf(data)), nil
}

// BucketOpener returns an implementation of ServerConfig.OpenBucket. It caches the most recent bucket, so that the
// server's jobs share connections.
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
