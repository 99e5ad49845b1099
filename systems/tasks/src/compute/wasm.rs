//! WebAssembly modules, run by an interpreter within bounds of fuel, memory and time.
//!
//! Fuel is given in slices, and between two of them the clock is looked at. A call that has no fuel left continues
//! from there with the next slice, so what it computes and how much it burns do not depend on how it was
//! cut.

use std::panic::catch_unwind;

use seedbed_core_tasks::call::{Limits, MODULE_BYTES_MAX};
use wasmi::errors::MemoryError;
use wasmi::{
    CompilationMode, Config, EnforcedLimits, Engine, Error, ExternType, Instance, Module, ResourceLimiter,
    Store, TrapCode, TypedFunc, TypedResumableCall, ValType, WasmParams, WasmResults,
};
use wasmi_core::LimiterError;

use super::ComputeError;
use super::deadline::Deadline;

/// How much fuel a module gets between two looks at the clock: some hundredths of a second.
pub const FUEL_AT_ONCE: u64 = 5_000_000;
/// How many calls may be under way in a module, one in the other.
pub const CALLS_DEEP_MAX: usize = 10_000;
/// Maximum number of tables in a module. [`TABLE_ELEMENTS_MAX`] limits the elements of each.
pub const TABLES_MAX: usize = 4;
/// Maximum number of elements in a table.
pub const TABLE_ELEMENTS_MAX: usize = 65_536;

/// What parameters, locals and operands of all calls under way may take, in bytes.
const STACK_MAX: usize = 8 << 20;

/// The functions that a module must export, as errors name them.
const ALLOC: &str = "`alloc(i32) -> i32`";
const RUN: &str = "`run(i32, i32) -> i64`";

/// A module that is ready to be run.
#[derive(Debug)]
pub(super) struct CompiledModule(Module);

impl CompiledModule {
    /// Validates and translates all of it at once: what a call burns must not depend on what ran before.
    pub(super) fn new(bytes: &[u8]) -> Result<Self, ComputeError> {
        if bytes.len() > MODULE_BYTES_MAX {
            return Err(ComputeError::Invalid(format!(
                "it has {} bytes, more than the limit of {MODULE_BYTES_MAX}",
                bytes.len()
            )));
        }
        // The interpreter (2.0.0) divides by zero if a module says that it has code and no functions.
        let module = catch_unwind(|| Module::new(&engine(), bytes))
            .map_err(|_| ComputeError::Invalid("the interpreter cannot read it".into()))?
            .map_err(|error| ComputeError::Invalid(ComputeError::quote(error)))?;
        if let Some(import) = module.imports().next() {
            let name = ComputeError::quote(format_args!("`{}` of `{}`", import.name(), import.module()));
            return Err(ComputeError::Imports(name));
        }
        Ok(Self(module))
    }

    pub(super) fn check_exports(&self) -> Result<(), ComputeError> {
        let missing = ["`memory`", "`alloc`", "`run`"]
            .into_iter()
            .find(|name| self.0.get_export(name.trim_matches('`')).is_none());
        if let Some(name) = missing {
            return Err(ComputeError::NoExport(name));
        }
        let has_function = |name, parameters: &[ValType], result| match self.0.get_export(name) {
            Some(ExternType::Func(function)) => {
                function.params() == parameters && function.results() == [result]
            }
            _ => false,
        };
        if !matches!(self.0.get_export("memory"), Some(ExternType::Memory(_))) {
            return Err(ComputeError::NoExport("`memory`"));
        }
        if !has_function("alloc", &[ValType::I32], ValType::I32) {
            return Err(ComputeError::NoExport(ALLOC));
        }
        if !has_function("run", &[ValType::I32; 2], ValType::I64) {
            return Err(ComputeError::NoExport(RUN));
        }
        Ok(())
    }

    /// Runs it once, in an instance that is gone afterwards.
    pub(super) fn run(
        &self,
        (argument, parameters): (&[u8], &str),
        limits: &Limits,
        deadline: Deadline<'_>,
    ) -> Result<Vec<u8>, ComputeError> {
        let mut run = Run::new(&self.0, limits, deadline);
        let instance = run.instantiate(&self.0)?;
        let memory = instance.get_memory(&run.store, "memory").ok_or(ComputeError::NoExport("`memory`"))?;
        let alloc = instance.get_typed_func::<u32, u32>(&run.store, "alloc");
        let alloc = alloc.map_err(|_| ComputeError::NoExport(ALLOC))?;
        let entry = instance.get_typed_func::<(u32, u32), u64>(&run.store, "run");
        let entry = entry.map_err(|_| ComputeError::NoExport(RUN))?;

        if !parameters.is_empty() {
            let configure = instance.get_typed_func::<(u32, u32), ()>(&run.store, "configure");
            let configure = configure
                .map_err(|_| ComputeError::NoExport("`configure(i32, i32)`, which takes parameters"))?;
            let address = run.call(alloc, parameters.len() as u32)?;
            memory
                .write(&mut run.store, address as usize, parameters.as_bytes())
                .map_err(|_| ComputeError::OutOfBounds)?;
            run.call(configure, (address, parameters.len() as u32))?;
        }
        let length = argument.len() as u32;
        let address = run.call(alloc, length)?;
        memory.write(&mut run.store, address as usize, argument).map_err(|_| ComputeError::OutOfBounds)?;
        let answer = run.call(entry, (address, length))?;
        let (address, length) = (answer >> 32, answer & u64::from(u32::MAX));
        if length > limits.output.0 {
            return Err(ComputeError::AnswerTooLong(length));
        }
        let rest = memory.data(&run.store).get(address as usize..);
        let answer = rest.and_then(|rest| rest.get(..length as usize));
        answer.map(<[u8]>::to_vec).ok_or(ComputeError::OutOfBounds)
    }
}

/// An engine of its own for each module, because an engine keeps the code of all its modules for as long as
/// it lives.
fn engine() -> Engine {
    let mut config = Config::default();
    config
        .consume_fuel(true)
        .compilation_mode(CompilationMode::Eager)
        .enforced_limits(EnforcedLimits::strict())
        .ignore_custom_sections(true)
        .wasm_multi_memory(false)
        .wasm_tail_call(false)
        .wasm_extended_const(false)
        .set_max_recursion_depth(CALLS_DEEP_MAX)
        .set_max_stack_height(STACK_MAX);
    Engine::new(&config)
}

/// A run of a module.
struct Run<'a> {
    store: Store<Bounds>,
    /// What has not been burnt yet, what is in the store included.
    fuel: u64,
    deadline: Deadline<'a>,
}

impl<'a> Run<'a> {
    fn new(module: &Module, limits: &Limits, deadline: Deadline<'a>) -> Self {
        let memory = usize::try_from(limits.memory.0).unwrap_or(usize::MAX);
        let bounds = Bounds { memory, is_short: false, is_fixed: false };
        let mut store = Store::new(module.engine(), bounds);
        store.limiter(|bounds| bounds);
        Self { store, fuel: limits.fuel, deadline }
    }

    /// Makes the instance, and runs its start function, which cannot continue if its slice of fuel is not
    /// enough.
    fn instantiate(&mut self, module: &Module) -> Result<Instance, ComputeError> {
        let slice = self.fill(0)?;
        let instance = Instance::new(&mut self.store, module, &[]);
        self.settle(slice);
        self.store.data_mut().is_fixed = true;
        instance.map_err(|error| self.failure(&error))
    }

    fn call<P: WasmParams, R: WasmResults>(
        &mut self,
        function: TypedFunc<P, R>,
        with: P,
    ) -> Result<R, ComputeError> {
        let mut slice = self.fill(0)?;
        let mut state = function.call_resumable(&mut self.store, with);
        loop {
            self.settle(slice);
            match state.map_err(|error| self.failure(&error))? {
                TypedResumableCall::Finished(results) => return Ok(results),
                TypedResumableCall::OutOfFuel(call) => {
                    slice = self.fill(call.required_fuel())?;
                    state = call.resume(&mut self.store);
                }
                // Cannot be: there is nothing of the host that it could call.
                TypedResumableCall::HostTrap(call) => {
                    return Err(ComputeError::Trapped(ComputeError::quote(call.host_error())));
                }
            }
        }
    }

    /// Puts a slice of fuel into the store, and no less than is needed to continue.
    fn fill(&mut self, needed: u64) -> Result<u64, ComputeError> {
        self.deadline.check()?;
        if self.fuel < needed {
            return Err(ComputeError::OutOfFuel);
        }
        let slice = self.fuel.min(FUEL_AT_ONCE.max(needed));
        self.store.set_fuel(slice).map_err(|error| ComputeError::Trapped(ComputeError::quote(error)))?;
        Ok(slice)
    }

    /// Takes note of what was burnt of a slice.
    fn settle(&mut self, slice: u64) {
        let left = self.store.get_fuel().unwrap_or(0);
        self.fuel -= slice.saturating_sub(left);
    }

    fn failure(&self, error: &Error) -> ComputeError {
        match error.as_trap_code() {
            Some(TrapCode::OutOfFuel) => ComputeError::OutOfFuel,
            Some(TrapCode::OutOfSystemMemory | TrapCode::GrowthOperationLimited) => ComputeError::OutOfMemory,
            // Who does not get memory gives up in its own way.
            _ if self.store.data().is_short => ComputeError::OutOfMemory,
            _ => ComputeError::Trapped(ComputeError::quote(error)),
        }
    }
}

/// What an instance may have.
#[derive(Debug)]
struct Bounds {
    /// In bytes.
    memory: usize,
    /// Whether it did not get the memory that it asked for last.
    is_short: bool,
    /// Whether its tables keep their size from now on. A call that runs out of fuel in `table.grow` cannot
    /// continue: the interpreter (2.0.0) does not note where it was.
    is_fixed: bool,
}

impl ResourceLimiter for Bounds {
    fn memory_growing(&mut self, _: usize, desired: usize, _: Option<usize>) -> Result<bool, LimiterError> {
        self.is_short = desired > self.memory;
        Ok(!self.is_short)
    }

    fn memory_grow_failed(&mut self, error: &MemoryError) -> Result<(), LimiterError> {
        if matches!(error, MemoryError::OutOfSystemMemory) {
            // The module must not see it: elsewhere it would continue.
            self.is_short = true;
            return Err(LimiterError::ResourceLimiterDeniedAllocation);
        }
        Ok(())
    }

    fn table_growing(&mut self, _: usize, desired: usize, _: Option<usize>) -> Result<bool, LimiterError> {
        Ok(!self.is_fixed && desired <= TABLE_ELEMENTS_MAX)
    }

    fn instances(&self) -> usize {
        1
    }

    fn tables(&self) -> usize {
        TABLES_MAX
    }

    fn memories(&self) -> usize {
        1
    }
}
