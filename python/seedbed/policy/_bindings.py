"""The part of the native module that serves policies. `_bindings.pyi` has its types and its documentation."""

from .._native import bindings

globals().update({name: getattr(bindings, name) for name in bindings.__all__})
