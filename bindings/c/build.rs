//! Sets the name under which programs find the shared library.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let flags = match std::env::var("CARGO_CFG_TARGET_OS").as_deref() {
        // `dlclose` must not unload the library, because its threads and its exit hook may remain.
        Ok("linux") => "-soname,libidgen.so.0,-z,nodelete",
        Ok("macos") => "-install_name,@rpath/libidgen.dylib",
        _ => return,
    };
    println!("cargo::rustc-cdylib-link-arg=-Wl,{flags}");
}
