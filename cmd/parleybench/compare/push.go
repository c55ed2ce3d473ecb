package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	webpush "github.com/SherClockHolmes/webpush-go"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleybench/internal/pushmock"
)

// This file is the baseline for parleybench --push channel. It only sends the same notifications to the same mock
// service, using webpush-go.

const (
	pushesAtOnce = 128 // matches Parley's limit per service
	pushOverhead = 103 // bytes that RFC 8291 adds to a payload
)

// pushes returns a table with one row per push service latency.
func (o *options) pushes(ctx context.Context) (string, error) {
	text := "| devices | the service answers in | handed over after | at worst |\n| ---: | ---: | ---: | ---: |\n"
	for _, latency := range []time.Duration{0, 100 * time.Millisecond} {
		took, err := o.pushRounds(ctx, latency)
		if err != nil {
			return "", err
		}
		slices.Sort(took)
		text += fmt.Sprintf("| %s | %d ms | %d ms | %d ms |\n",
			gauge.Thousands(float64(o.devices)), latency.Milliseconds(),
			took[len(took)/2].Milliseconds(), took[len(took)-1].Milliseconds())
	}
	return text, nil
}

func (o *options) pushRounds(ctx context.Context, latency time.Duration) (took []time.Duration, err error) {
	s, err := pushmock.Start(latency)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	private, public, err := webpush.GenerateVAPIDKeys()
	if err != nil {
		return nil, err
	}
	var all []webpush.Subscription
	for range o.devices {
		d := s.Subscribe()
		encode := base64.RawURLEncoding.EncodeToString
		all = append(all, webpush.Subscription{Endpoint: d.Endpoint,
			Keys: webpush.Keys{Auth: encode(d.Auth), P256dh: encode(d.PublicKey)}})
	}
	for i := range o.rounds {
		body := fmt.Sprintf("number %d. %s", i, strings.Repeat("m", o.size))[:o.size]
		payload := `{"web_push":8030,"notification":{"title":"author in #all-0","body":"` + body +
			`","navigate":"https://chat.example.com/#/c/12/2",` +
			`"tag":"c12","timestamp":1790000000000,"app_badge":1,"data":{"account":1234,"conversation":12,"seq":2}}}`
		round := s.Expect()
		begin := time.Now()
		err := pushAll(ctx, payload, all, &webpush.Options{
			HTTPClient: s.Client(), Subscriber: "https://chat.example.com", VAPIDPublicKey: public,
			VAPIDPrivateKey: private,
			Topic:           "c12", TTL: 86400, Urgency: webpush.UrgencyHigh,
			RecordSize: uint32(len(payload) + pushOverhead), // no padding, which is the library's fastest setting
		})
		if err == nil {
			err = round.Wait(ctx)
		}
		if err == nil {
			err = round.Verify(body)
		}
		if err != nil {
			return nil, err
		}
		took = append(took, round.Last.Sub(begin))
	}
	return took, nil
}

func pushAll(ctx context.Context, payload string, all []webpush.Subscription, options *webpush.Options) error {
	var sending sync.WaitGroup
	var begun atomic.Int64
	errs := make([]error, pushesAtOnce)
	for i := range errs {
		sending.Go(func() {
			for n := begun.Add(1); n <= int64(len(all)) && errs[i] == nil; n = begun.Add(1) {
				errs[i] = pushOne(ctx, payload, &all[n-1], options)
			}
		})
	}
	sending.Wait()
	return errors.Join(errs...)
}

func pushOne(ctx context.Context, payload string, to *webpush.Subscription, options *webpush.Options) error {
	// Pass a copy of the payload, because the library appends to it.
	r, err := webpush.SendNotificationWithContext(ctx, []byte(payload), to, options)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusCreated {
		return fmt.Errorf("the push service answered %s", r.Status)
	}
	return nil
}
