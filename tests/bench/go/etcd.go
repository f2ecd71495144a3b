//go:build etcd

package main

import (
	"crypto/tls"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

type etcd struct{ client *clientv3.Client }

func init() {
	stores["etcd"] = func(urls []string, trust *tls.Config) store {
		return etcd{must(clientv3.New(clientv3.Config{Endpoints: urls, TLS: trust}))}
	}
}

func (e etcd) put(key string, value []byte) { must(e.client.Put(ctx, run+"/"+key, string(value))) }

func (e etcd) get(key string) []byte { return must(e.client.Get(ctx, run+"/"+key)).Kvs[0].Value }

func (e etcd) contender() (func(func()), func()) {
	session := must(concurrency.NewSession(e.client))
	mutex := concurrency.NewMutex(session, run)
	return func(held func()) {
		check(mutex.Lock(ctx))
		held()
		check(mutex.Unlock(ctx))
	}, func() { check(session.Close()) }
}
