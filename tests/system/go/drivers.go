// SPDX-License-Identifier: Apache-2.0

//go:build go1.27

// A framework and its executor on mesos-go's drivers for the old wire: drivers MASTER:PORT
//
// It launches two tasks on one executor, which is this program again. "echo" sends its data back as a message and ends. Then "long"
// is asked about, gets a message that comes back, and is killed. Each line that it prints is [what, content] in JSON.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"os"

	"github.com/gogo/protobuf/proto"
	"github.com/mesos/mesos-go/api/v0/executor"
	mesos "github.com/mesos/mesos-go/api/v0/mesosproto"
	"github.com/mesos/mesos-go/api/v0/mesosutil"
	"github.com/mesos/mesos-go/api/v0/scheduler"
)

func say(what string, content ...interface{}) {
	line, err := json.Marshal([]interface{}{what, content})
	if err != nil {
		panic(err)
	}
	fmt.Println(string(line))
}

// The library would listen at the host name's address, and the daemons answer where a message comes from.
func address() net.IP { return net.ParseIP(os.Getenv("LIBPROCESS_IP")) }

// ---- the executor ----

type runner struct{}

func tell(driver executor.ExecutorDriver, id *mesos.TaskID, state mesos.TaskState) {
	if _, err := driver.SendStatusUpdate(&mesos.TaskStatus{TaskId: id, State: &state}); err != nil {
		panic(err)
	}
}

func (runner) Registered(executor.ExecutorDriver, *mesos.ExecutorInfo, *mesos.FrameworkInfo, *mesos.SlaveInfo) {
	say("registered")
}

func (runner) Reregistered(executor.ExecutorDriver, *mesos.SlaveInfo) { say("reregistered") }
func (runner) Disconnected(executor.ExecutorDriver)                   { say("disconnected") }

func (runner) LaunchTask(driver executor.ExecutorDriver, task *mesos.TaskInfo) {
	tell(driver, task.TaskId, mesos.TaskState_TASK_RUNNING)
	if task.GetName() == "echo" {
		driver.SendFrameworkMessage(string(task.Data))
		tell(driver, task.TaskId, mesos.TaskState_TASK_FINISHED)
	}
}

func (runner) KillTask(driver executor.ExecutorDriver, id *mesos.TaskID) {
	tell(driver, id, mesos.TaskState_TASK_KILLED)
}

func (runner) FrameworkMessage(driver executor.ExecutorDriver, data string) { driver.SendFrameworkMessage(data) }
func (runner) Shutdown(executor.ExecutorDriver)                             { say("shutdown") }
func (runner) Error(_ executor.ExecutorDriver, text string)                 { say("error", text) }

func execute() {
	driver, err := executor.NewMesosExecutorDriver(executor.DriverConfig{Executor: runner{}, BindingAddress: address()})
	if err != nil {
		panic(err)
	}
	say("joined", fmt.Sprint(driver.Run()))
}

// ---- the scheduler ----

type framework struct {
	master   string
	launched bool
	ended    int
}

func (f *framework) Registered(_ scheduler.SchedulerDriver, id *mesos.FrameworkID, master *mesos.MasterInfo) {
	say("registered", id.GetValue(), master.GetPid())
}

func (f *framework) Reregistered(scheduler.SchedulerDriver, *mesos.MasterInfo) { say("reregistered") }
func (f *framework) Disconnected(scheduler.SchedulerDriver)                    { say("disconnected") }

func (f *framework) ResourceOffers(driver scheduler.SchedulerDriver, offers []*mesos.Offer) {
	for _, offer := range offers {
		if f.launched {
			driver.DeclineOffer(offer.Id, &mesos.Filters{RefuseSeconds: proto.Float64(1000)})
			continue
		}
		f.launched = true
		program, _ := os.Executable()
		info := &mesos.ExecutorInfo{ExecutorId: mesosutil.NewExecutorID("go"), Command: mesosutil.NewCommandInfo("exec " + program)}
		var tasks []*mesos.TaskInfo
		for _, name := range []string{"echo", "long"} {
			tasks = append(tasks, &mesos.TaskInfo{
				Name: proto.String(name), TaskId: mesosutil.NewTaskID(name), SlaveId: offer.SlaveId, Executor: info, Data: []byte("hello"),
				Resources: []*mesos.Resource{mesosutil.NewScalarResource("cpus", 0.1), mesosutil.NewScalarResource("mem", 32)}})
		}
		driver.LaunchTasks([]*mesos.OfferID{offer.Id}, tasks, &mesos.Filters{RefuseSeconds: proto.Float64(0)})
	}
}

func (f *framework) StatusUpdate(driver scheduler.SchedulerDriver, status *mesos.TaskStatus) {
	isAnswer := status.GetReason() == mesos.TaskStatus_REASON_RECONCILIATION
	say("update", status.TaskId.GetValue(), status.State.String(), isAnswer)
	switch {
	case isAnswer:
		driver.SendFrameworkMessage(mesosutil.NewExecutorID("go"), status.SlaveId, "and back")
	case status.GetState() == mesos.TaskState_TASK_FINISHED || status.GetState() == mesos.TaskState_TASK_KILLED:
		if f.ended++; f.ended == 2 {
			go driver.Stop(false)
			return
		}
		running := mesos.TaskState_TASK_RUNNING
		driver.ReconcileTasks([]*mesos.TaskStatus{{TaskId: mesosutil.NewTaskID("long"), State: &running}})
	}
}

func (f *framework) FrameworkMessage(driver scheduler.SchedulerDriver, _ *mesos.ExecutorID, _ *mesos.SlaveID, data string) {
	say("message", data)
	if data == "and back" {
		driver.KillTask(mesosutil.NewTaskID("long"))
	}
}

func (f *framework) OfferRescinded(scheduler.SchedulerDriver, *mesos.OfferID) {}
func (f *framework) SlaveLost(scheduler.SchedulerDriver, *mesos.SlaveID)      { say("agent lost") }
func (f *framework) ExecutorLost(scheduler.SchedulerDriver, *mesos.ExecutorID, *mesos.SlaveID, int) {
	say("executor lost")
}
func (f *framework) Error(_ scheduler.SchedulerDriver, text string) { say("error", text) }

func main() {
	flag.Parse() // of the library's log
	if os.Getenv("MESOS_EXECUTOR_ID") != "" {
		os.Setenv("TMPDIR", os.Getenv("MESOS_SANDBOX")) // its library writes logs there
		execute()
		return
	}
	driver, err := scheduler.NewMesosSchedulerDriver(scheduler.DriverConfig{
		Scheduler: &framework{}, Framework: &mesos.FrameworkInfo{User: proto.String("root"), Name: proto.String("go-drivers")},
		Master: flag.Arg(0), BindingAddress: address()})
	if err != nil {
		panic(err)
	}
	status, err := driver.Run()
	say("joined", status.String(), fmt.Sprint(err))
}
