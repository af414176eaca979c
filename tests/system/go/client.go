// SPDX-License-Identifier: Apache-2.0

//go:build go1.27

// A framework and an operator on mesos-go: client MASTER:PORT protobuf|json
//
// It launches two tasks. Once "short" has ended and "long" is running, it asks about "long" (RECONCILE), kills it, looks at
// the cluster through the operator API, and tears the framework down. Each line that it prints is [what, content] in JSON;
// the test that started it judges them. The last argument is what the framework speaks. The operator speaks protobuf: in
// JSON this version of the library refuses agents with capabilities that are newer than itself.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"
	"github.com/mesos/mesos-go/api/v1/lib/extras/scheduler/callrules"
	"github.com/mesos/mesos-go/api/v1/lib/extras/scheduler/controller"
	"github.com/mesos/mesos-go/api/v1/lib/extras/scheduler/eventrules"
	"github.com/mesos/mesos-go/api/v1/lib/extras/store"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli/httpmaster"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli/httpsched"
	"github.com/mesos/mesos-go/api/v1/lib/master"
	operator "github.com/mesos/mesos-go/api/v1/lib/master/calls"
	"github.com/mesos/mesos-go/api/v1/lib/resources"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler/calls"
)

var (
	errDone = errors.New("done")
	output  sync.Mutex
)

func say(what string, content interface{}) {
	line, err := json.Marshal([]interface{}{what, content})
	if err != nil {
		panic(err)
	}
	output.Lock()
	defer output.Unlock()
	fmt.Println(string(line))
}

func newClient(url, media string) *httpcli.Client {
	codec := codecs.ByMediaType[codecs.MediaTypeProtobuf]
	if media == "json" {
		codec = codecs.ByMediaType[codecs.MediaTypeJSON]
	}
	return httpcli.New(httpcli.Endpoint(url), httpcli.Codec(codec), httpcli.Do(httpcli.With(httpcli.Timeout(20*time.Second))))
}

// A watcher asks the operator API, and tells the types of the events that it streams.
type watcher struct{ sender operator.Sender }

func (w watcher) ask(call *master.Call) *master.Response {
	var answer master.Response
	response, err := w.sender.Send(context.Background(), operator.NonStreaming(call))
	if err == nil {
		defer response.Close()
		err = response.Decode(&answer)
	}
	if err != nil {
		say("error", fmt.Sprintf("%s: %s", call.Type, err))
	}
	return &answer
}

func (w watcher) watch() {
	response, err := w.sender.Send(context.Background(), operator.NonStreaming(operator.Subscribe()))
	if err != nil {
		say("error", "operator's SUBSCRIBE: "+err.Error())
		return
	}
	go func() {
		defer response.Close()
		for {
			var event master.Event
			if response.Decode(&event) != nil {
				return
			}
			say("seen", event.Type.String())
		}
	}()
}

// look tells what the cluster is like in the end.
func (w watcher) look() {
	w.ask(operator.GetHealth())
	say("version", w.ask(operator.GetVersion()).GetVersion.VersionInfo.Version)
	for _, agent := range w.ask(operator.GetAgents()).GetAgents.Agents {
		say("agent", map[string]interface{}{"id": agent.AgentInfo.ID.Value, "active": agent.Active})
	}
	for _, framework := range w.ask(operator.GetFrameworks()).GetFrameworks.Frameworks {
		say("framework", framework.FrameworkInfo.Name)
	}
	for _, task := range w.ask(operator.GetTasks()).GetTasks.CompletedTasks {
		say("completed", map[string]string{"id": task.TaskID.Value, "state": task.State.String()})
	}
}

type framework struct {
	caller  calls.Caller
	watcher watcher
	agentID string // of the tasks; empty before they are launched
	states  map[string]mesos.TaskState
	asked   bool
}

func makeTask(id, command string, agent mesos.AgentID) mesos.TaskInfo {
	return mesos.TaskInfo{
		Name: id, TaskID: mesos.TaskID{Value: id}, AgentID: agent,
		Command:   &mesos.CommandInfo{Value: &command},
		Resources: mesos.Resources{resources.NewCPUs(0.1).Resource, resources.NewMemory(32).Resource},
	}
}

func (f *framework) onOffers(ctx context.Context, offers []mesos.Offer) error {
	for _, offer := range offers {
		call := calls.Decline(offer.ID).With(calls.RefuseSeconds(time.Second))
		if f.agentID == "" {
			f.agentID = offer.AgentID.Value
			call = calls.Accept(calls.OfferOperations{calls.OpLaunch(
				makeTask("short", "echo from go", offer.AgentID),
				makeTask("long", "sleep 1000", offer.AgentID))}.WithOffers(offer.ID)).With(calls.RefuseSeconds(0))
		}
		if err := calls.CallNoData(ctx, f.caller, call); err != nil {
			return err
		}
	}
	return nil
}

func (f *framework) onUpdate(ctx context.Context, status mesos.TaskStatus) error {
	id, isAnswer := status.TaskID.Value, status.Reason != nil && *status.Reason == mesos.REASON_RECONCILIATION
	say("update", map[string]interface{}{"id": id, "state": status.GetState().String(), "answer": isAnswer})
	f.states[id] = status.GetState()
	switch {
	case f.states["long"] == mesos.TASK_KILLED:
		f.watcher.look()
		if err := calls.CallNoData(ctx, f.caller, &scheduler.Call{Type: scheduler.Call_TEARDOWN}); err != nil {
			return err
		}
		return errDone
	case isAnswer:
		return calls.CallNoData(ctx, f.caller, calls.Kill("long", f.agentID))
	case f.states["short"] == mesos.TASK_FINISHED && f.states["long"] == mesos.TASK_RUNNING && !f.asked:
		f.asked = true
		return calls.CallNoData(ctx, f.caller, calls.Reconcile(calls.ReconcileTasks(map[string]string{"long": f.agentID})))
	}
	return nil
}

func (f *framework) HandleEvent(ctx context.Context, event *scheduler.Event) error {
	switch event.Type {
	case scheduler.Event_SUBSCRIBED:
		say("subscribed", event.Subscribed.FrameworkID.Value)
	case scheduler.Event_OFFERS:
		return f.onOffers(ctx, event.Offers.Offers)
	case scheduler.Event_UPDATE:
		return f.onUpdate(ctx, event.Update.Status)
	}
	return nil
}

func main() {
	address, media := os.Args[1], os.Args[2]
	id := store.NewInMemorySingleton()
	caller := callrules.New(callrules.WithFrameworkID(store.GetIgnoreErrors(id))).Caller(
		httpsched.NewCaller(newClient("http://"+address+"/api/v1/scheduler", media)))
	w := watcher{httpmaster.NewSender(newClient("http://"+address+"/api/v1", "protobuf").Send)}
	w.watch()
	f := &framework{caller: caller, watcher: w, states: map[string]mesos.TaskState{}}
	ctx, cancel := context.WithCancel(context.Background())
	err := controller.Run(ctx, &mesos.FrameworkInfo{User: "root", Name: "go-framework"}, caller,
		controller.WithEventHandler(eventrules.New(
			controller.LiftErrors(), controller.TrackSubscription(id, 0), controller.AckStatusUpdates(caller)).Handle(f)),
		controller.WithSubscriptionTerminated(func(error) { cancel() }))
	if !errors.Is(err, errDone) {
		say("error", fmt.Sprint(err))
		os.Exit(1)
	}
}
