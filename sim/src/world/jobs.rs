//! The jobs of a protocol run on the CPU of their node, whatever its steps cost.

use seedbed_contract::{Input, NodeId, Protocol, View};

use super::{Other, World};
use crate::cpu::{Cpu, CpuModel};
use crate::watch::Watch;

impl<P: Protocol> World<P> {
    /// Hands a job to the node's CPU.
    pub(super) fn run_job(&mut self, node: NodeId, job: P::Job) {
        let cost = (self.job_runner.cost)(self.config_of(node), &job);
        if !cost.is_zero() {
            self.usage.note_cpu();
        }
        let mut model = self.cpu_model(node);
        let mut width = 1;
        // All jobs that the node waits for fit, so only those that it has given up could make one wait.
        if (self.jobs_max)(self.config_of(node), self.identity(node))
            .is_some_and(|jobs| (1..=model.cores).contains(&jobs))
        {
            model.cores = u32::MAX;
        } else if let Some(demands) = self.job_demands
            && let Some(state) = self.state(node)
        {
            width = (demands.cores)(state, &job).max(1);
        }
        let (now, life, span) = (self.cpu_time(node), self.slots[node.0 as usize].life, model.span(cost));
        let cpu = self.rare(node).cpu.get_or_insert_with(|| Box::new(Cpu::new(model)));
        match &mut **cpu {
            Cpu::FirstCome(cores) => {
                let done = cores.add(now, span, width);
                self.at_cpu_time(done, node, Other::Ran { life, job, done });
            }
            Cpu::Sharing(sharing) => {
                sharing.add(now, span, width, job);
                if let Some(at) = sharing.next_entry() {
                    self.at_cpu_time(at, node, Other::Served { life });
                }
            }
        }
    }

    /// Takes the shares of the CPU from the jobs that a node has given up. Those that have cores of their own run to their end.
    #[cold]
    pub(super) fn withdraw_jobs(&mut self, node: NodeId) {
        let Some(mut cpu) = self.rare(node).cpu.take() else { return };
        if let Cpu::Sharing(sharing) = &mut *cpu
            && let Some(state) = self.state(node)
        {
            sharing.retain(self.cpu_time(node), |job| state.wants_job(job));
            if let Some(at) = sharing.next_entry() {
                self.at_cpu_time(at, node, Other::Served { life: self.slots[node.0 as usize].life });
            }
        }
        self.rare(node).cpu = Some(cpu);
    }

    pub(super) fn cpu_model(&self, node: NodeId) -> CpuModel {
        let cpus = &self.setup.cpus;
        (self.identity(node).0 as usize)
            .checked_rem(cpus.len())
            .map_or_else(CpuModel::default, |nth| cpus[nth])
    }

    /// Plans the end of the next job anew, because a pause has moved it.
    pub(super) fn resume_shared_cpu(&mut self, node: NodeId) {
        if let Some(Cpu::Sharing(sharing)) = self.rare(node).cpu.as_deref_mut()
            && let Some(at) = sharing.renew_entry()
        {
            self.at_cpu_time(at, node, Other::Served { life: self.slots[node.0 as usize].life });
        }
    }

    /// Ends the jobs that a shared CPU has done. The CPU works on while its node is busy; an outcome is an input like any other.
    #[cold]
    pub(super) fn served(&mut self, node: NodeId) {
        let (now, life) = (self.cpu_time(node), self.slots[node.0 as usize].life);
        let Some(mut cpu) = self.rare(node).cpu.take() else { return };
        if let Cpu::Sharing(sharing) = &mut *cpu
            && sharing.come_up(now)
        {
            while let Some(job) = sharing.pop() {
                self.at_cpu_time(now, node, Other::Ran { life, job, done: now });
            }
            if let Some(at) = sharing.next_entry() {
                self.at_cpu_time(at, node, Other::Served { life });
            }
        }
        self.rare(node).cpu = Some(cpu);
    }

    pub(super) fn ran(&mut self, node: NodeId, job: P::Job, done: u64, watch: &mut impl Watch<P>) {
        // A pause has come in between.
        if self.cpu_time(node) < done {
            let life = self.slots[node.0 as usize].life;
            return self.at_cpu_time(done, node, Other::Ran { life, job, done });
        }
        let perform = self.job_runner.perform;
        let config = self.config_of(node).clone();
        let disk = self.rare(node).disk.get_or_insert_default();
        if let Some(outcome) = perform(&config, &job, disk) {
            self.step(node, Input::Ran { job, outcome }, watch);
        }
    }
}
